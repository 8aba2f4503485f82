package core

import (
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func spansOf(f *Finished) (list []span) {
	f.Spans(func(first TxID, last uint32) { list = append(list, span{first, last}) })
	return list
}

// A set of many pages agrees with one set for each client, which TestFinishedAgreesWithSet checks.
func TestPagesAgreeWithSetForEachClient(t *testing.T) {
	var f Finished // reused, to test Clear
	for _, c := range []struct{ clients, seqs uint32 }{
		{20_000, 1}, // only marks
		{5000, 12},
		{300, 500},     // mostly spans
		{3, 1_000_000}, // one client has more spans than a page
	} {
		rng := rand.New(rand.NewPCG(1, 0))
		draw := func() TxID {
			source := math.MaxUint32 - rng.Uint32N(c.clients)*11
			return TxID{uint16(source >> 16), uint16(source), 1 + rng.Uint32N(c.seqs)}
		}
		f.Clear()
		byClient := map[uint32]*Finished{}
		for range 10 * maxPageLen {
			tx, length := draw(), rng.Uint32N(3)
			if byClient[tx.source()] == nil {
				byClient[tx.source()] = new(Finished)
			}
			own := byClient[tx.source()]
			require.Equal(t, own.Has(tx), f.Has(tx))
			require.Equal(t, own.Low(tx), f.Low(tx))
			own.AddSpan(tx, tx.Seq+length)
			f.AddSpan(tx, tx.Seq+length)
		}
		requireBoundedPages(t, &f)

		var want, copied Finished // want has one long page
		for _, source := range slices.Sorted(maps.Keys(byClient)) {
			require.Empty(t, byClient[source].rest)
			want.first.marks = append(want.first.marks, byClient[source].first.marks...)
			want.first.above = append(want.first.above, byClient[source].first.above...)
		}
		copied.CopyFrom(&f)
		for range 1000 { // the copy must not notice
			f.Raise(draw(), c.seqs+5)
		}
		require.True(t, slices.Equal(spansOf(&want), spansOf(&copied)), "spans of %v", c)
		require.True(t, slices.Equal(want.AppendKey(nil), copied.AppendKey(nil)), "key of %v", c)
	}
}

// requireBoundedPages requires that an insertion moves few entries of other clients.
func requireBoundedPages(t *testing.T, f *Finished) {
	t.Helper()
	for i := range 1 + len(f.rest) {
		clients := map[uint32]bool{}
		for _, s := range spansOf(&Finished{first: *f.page(i)}) {
			clients[s.first.source()] = true
		}
		require.NotEmpty(t, clients)
		if len(clients) > 1 {
			require.LessOrEqual(t, f.page(i).len(), maxPageLen)
		}
	}
}
