//go:build unix

package server

import (
	"os"
	"strconv"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// finish commits n transactions, and waits until all servers have finished them.
func (s *client) finish(t *testing.T, all [3]*machine, n int) {
	const together = 500
	for first := 1; first <= n; first += together {
		last := min(first+together-1, n)
		tx := func(i int) core.TxID { return link.TxOf(uint64(s.Source)<<32 | uint64(i)) }
		accepted := map[core.TxID]bool{}
		for i := first; i <= last; i++ {
			s.vote(tx(i))
		}
		for late := time.After(time.Minute); len(accepted) <= last-first; {
			select {
			case m := <-s.received:
				if m.Type == core.MsgPhase2b && m.From.ID == 3 {
					accepted[m.Tx] = true
				}
			case <-late:
				require.Fail(t, "too few votes are accepted", "%d", len(accepted))
			}
		}
		for i := first; i <= last; i++ {
			s.done(tx(i))
		}
	}
	for i, address := range all[0].setup.Servers {
		d := link.Dialer{Number: i + 1, Address: address}
		require.Eventually(t, func() bool {
			for len(s.received) > 0 {
				<-s.received
			}
			st, err := d.Ask(t.Context(), "shop", 3, link.AskStatus)
			return err == nil && st.Open == 0
		}, time.Minute, 10*time.Millisecond)
	}
}

// The outcomes span several pages (M10). The environment variable MANY overrides their number.
func TestReplacementCatchesUpOnOutcomes(t *testing.T) {
	t.Parallel()
	many := 3 * catchUpPageSize
	if text := os.Getenv("MANY"); text != "" {
		var err error
		many, err = strconv.Atoi(text)
		require.NoError(t, err)
	}
	all := start(t)
	s := connect(t, all)
	s.finish(t, all, many)
	all[2].replace()
	all[2].awaitLog("outcome catch-up complete\" cluster=shop server=3 transactions=" +
		strconv.Itoa(many))
	t.Log(all[2].output())
	all[2].awaitLog("msg=ready")
	m := core.Message{
		Type: core.MsgQuery, Val: core.Prepared, From: rm, To: core.Role{Kind: core.Leader, ID: 3},
		Tx: link.TxOf(uint64(s.Source)<<32 | 1), Members: core.SetOf(1),
	}
	for _, other := range all[:2] { // so that no ballot can recover the outcome
		other.kill()
	}
	require.Eventually(t, s.peers[2].Up, time.Minute, time.Millisecond)
	s.peers[2].Put(&m, false)
	s.await(t, m.Tx, core.MsgCommit)
}
