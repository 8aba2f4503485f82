//go:build unix

package tcc

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Each branch has two debits, and four copies of each request arrive at once.
func TestEachStepTakesEffectAtMostOnce(t *testing.T) {
	const deposit, purge = "deposit 100", "purge after two days" // events between requests
	shared := newLab(t)
	for name, c := range map[string]struct {
		debit   int
		events  []method
		balance int
		state   state
	}{
		"cancel before try":     {10, []method{cancel, try}, 100, canceled},
		"try after cancel":      {10, []method{try, cancel, try}, 100, canceled},
		"try after confirm":     {10, []method{try, confirm, try, confirm}, 80, confirmed},
		"one phase":             {10, []method{tryAndConfirm, tryAndConfirm}, 80, confirmed},
		"one phase refused":     {60, []method{tryAndConfirm}, 100, refused},
		"second debit refused":  {60, []method{try, cancel}, 100, refused},
		"try after refusal":     {60, []method{try, deposit, try}, 200, refused},
		"try after purge":       {10, []method{try, confirm, purge, try, confirm}, 80, unseen},
		"confirm after purge":   {10, []method{try, purge, confirm}, 80, confirmed},
		"wrong clock":           {10, []method{purge, try, cancel}, 100, canceled},
		"confirm without try":   {10, []method{confirm, try, purge}, 100, lost},
		"confirm after cancel":  {10, []method{try, cancel, confirm}, 100, lost},
		"confirm after refusal": {60, []method{try, confirm}, 100, lost},
		"cancel after confirm":  {10, []method{try, confirm, cancel, confirm, purge}, 80, split},
	} {
		t.Run(name, func(t *testing.T) {
			l := *shared
			l.t = t
			execute(t, l.pool, "update account set balance = 100, held = 0")
			op, err := json.Marshal(debit(c.debit))
			require.NoError(t, err)
			req := request{StoreID: l.StoreID, Key: name, Sent: time.Now(), Ops: []json.RawMessage{op, op}}
			for _, event := range c.events {
				switch event {
				case deposit:
					execute(t, l.pool, "update account set balance = balance + 100")
				case purge:
					req.Sent = req.Sent.AddDate(0, 0, -2)
					l.passTwoDays()
					require.NoError(t, l.bank.purge(limited(t)))
				default:
					req.Method = event
					body, err := json.Marshal(req)
					require.NoError(t, err)
					responses := concurrently(4, func(int) (resp response) {
						_ = json.Unmarshal(deliver(l.bank, body), &resp) // an error is the zero response
						return resp
					})
					require.Subset(t, responses[:1], responses, "all copies get the same response")
				}
			}
			l.requireAccount(c.balance, 0)
			require.Equal(t, c.state, l.stateOf(name))
		})
	}
}

func TestNULFailsBeforeVote(t *testing.T) {
	l := newLab(t)
	require.ErrorContains(t, prepare(t, l.Client, "w", entry{Transfer: "\x00", Amount: -10}), "22P05")
	l.requireAccount(100, 0)
	require.NoError(t, prepare(t, l.Client, "x", entry{Transfer: `\u0000`, Amount: -10}))
	require.NoError(t, l.CommitPrepared(limited(t), "x"))
	l.requireAccount(90, 0)
}

// PgBouncer may need these modes.
func TestFenceWorksWithoutPreparedStatements(t *testing.T) {
	for _, mode := range []string{"exec", "simple_protocol"} {
		l := newLabOn(t, postgresURL+"&default_query_exec_mode="+mode)
		require.NoError(t, prepare(t, l.Client, "x", debit(10)), mode)
		require.NoError(t, prepare(t, l.Client, "y", debit(20)), mode)
		require.NoError(t, l.CommitPrepared(limited(t), "x"), mode)
		require.NoError(t, l.RollbackPrepared(limited(t), "y"), mode)
		l.requireAccount(90, 0)
	}
}
