package history

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/checker/history/internal/events"
)

// staleTxnLog returns n transactions of five clients, with blind writes and one late stale read.
// Strict serializability fails at once, but the weaker levels need a long search.
func staleTxnLog(t testing.TB, n int) string {
	t.Helper()
	type txn struct {
		client            int
		call, effect, end int64
	}
	r := rand.New(rand.NewPCG(1, 2))
	now := make([]int64, 5)
	txns := make([]txn, n)
	for i := range txns {
		x := &txns[i]
		x.client = slices.Index(now, slices.Min(now))
		x.call = now[x.client] + 1 + r.Int64N(1e5)
		x.effect = x.call + 1 + r.Int64N(1e5)
		x.end = x.effect + 1 + r.Int64N(1e5)
		now[x.client] = x.end
	}
	slices.SortFunc(txns, func(a, b txn) int { return cmp.Compare(a.effect, b.effect) })
	var all []Event
	versions := map[string]int{}
	staleFrom := n * 9 / 10
	for i, x := range txns {
		var text events.TxnText
		for j := range 1 + r.IntN(3) {
			key := fmt.Sprint(i/30 + r.IntN(8))
			f := "r"
			var asked, saw any
			switch {
			case r.IntN(2) == 0:
				versions[key]++
				f, asked, saw = "w", versions[key], versions[key]
			case i > staleFrom && j == 0 && versions[key] > 8:
				saw = versions[key] - 7
				staleFrom = n
			case versions[key] > 0:
				saw = versions[key]
			}
			require.NoError(t, text.Add(f, key, asked, saw))
		}
		asked, saw := events.JoinArray(text.Invoked...), events.JoinArray(text.Completed...)
		all = append(all, Event{Process: x.client, Type: Invoke, F: "txn", Value: asked, Time: x.call},
			Event{Process: x.client, Type: OK, F: "txn", Value: saw, Time: x.end})
	}
	slices.SortStableFunc(all, func(a, b Event) int { return cmp.Compare(a.Time, b.Time) })
	var log strings.Builder
	require.NoError(t, WriteJSON(&log, all))
	return log.String()
}

// It reads, checks and explains 40,000 transactions, as the command does.
func BenchmarkIllegalTransactions(b *testing.B) {
	log := staleTxnLog(b, 40_000)
	for b.Loop() {
		h, err := Read(ModelKV, strings.NewReader(log))
		require.NoError(b, err)
		r, err := h.For(StrictSerializable).Check(DefaultBudget)
		require.NoError(b, err)
		require.Equal(b, checker.Violated.String(), h.Report(r).Verdict)
		require.Equal(b, checker.Unknown, r.At(Serializable).Verdict, "the search must be a hard one")
	}
}
