package txn

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// stubDoubt is a transaction over the databases 1 and 2 whose client has crashed.
type stubDoubt struct {
	tx core.TxID
	id string
}

func (l *stubLab) doubt(tx core.TxID, preparedIn ...*stubDB) stubDoubt {
	for _, db := range preparedIn {
		db.orphan(db.xidOf(tx, core.FullSet(2)))
	}
	return stubDoubt{tx, link.ID(tx, core.FullSet(2))}
}

func (d stubDoubt) in(db *stubDB) core.Value { return db.branch(d.tx, core.FullSet(2)) }

func stubLastResourceTx() core.TxID { return xid.FromRecordKey(stubRangeID, 1) }

func stubPaxosTx() core.TxID { return link.TxOf(1<<32 | 1) }

func operatorChooses(commit bool) func(Doubt) (bool, error) {
	return func(Doubt) (bool, error) { return commit, nil }
}

func TestEmptyDoubtsMeansThatNothingIsInDoubt(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		l.a.addRange(-stubRangeID, "2=b ", 0)
		list, err := Doubts(l.ctx(), l.config(l.a, l.b))
		require.NoError(t, err)
		require.Empty(t, list)

		l.b.fail("ListPrepared", errStubDown)
		_, err = Doubts(l.ctx(), l.config(l.a, l.b))
		require.ErrorIs(t, err, errStubDown)
		_, err = Doubts(l.ctx(), l.config(l.a))
		require.ErrorContains(t, err, "database 2 is a participant but was not scanned")
		_, err = Doubts(l.ctx(), l.config())
		require.ErrorContains(t, err, "Config.Databases is empty")

		d := l.doubt(stubLastResourceTx(), l.a)
		list, err = Doubts(l.ctx(), l.config(l.a))
		require.NoError(t, err)
		require.Len(t, list, 1)
		require.Equal(t, d.id, list[0].ID)
	})
}

func TestFinishWaitsForRecovery(t *testing.T) {
	runStubCase(t, "undecided", func(t *testing.T, l *stubLab) {
		client := l.open(l.a, l.b)
		l.b.addRange(stubRangeID, "", 0)
		d := l.doubt(stubLastResourceTx(), l.a)
		require.Equal(t, ErrAborted, client.Finish(l.ctx(), d.id, never))
		require.Equal(t, core.Aborted, d.in(l.a))
	})
	runStubCase(t, "committed", func(t *testing.T, l *stubLab) {
		client := l.open(l.a, l.b)
		l.b.addRange(stubRangeID, "", 0)
		d := l.doubt(stubLastResourceTx(), l.a)
		require.NoError(t, stubBranch{db: l.b}.CommitWithDecision(l.ctx(), d.tx))
		scans := l.a.count("ListPrepared")
		require.ErrorContains(t, client.Finish(within(t, time.Second), d.id, never), "still unresolved")
		require.Less(t, l.a.count("ListPrepared")-scans, 10, "it pauses between scans")

		time.AfterFunc(time.Second/2, func() { l.a.fail("ListPrepared", errStubDenied) })
		require.ErrorIs(t, client.Finish(within(t, time.Second), d.id, never), errStubDenied)
		l.a.fail("ListPrepared", nil)
		require.NoError(t, client.Finish(l.ctx(), d.id, never))
		require.Equal(t, core.Committed, d.in(l.a))
	})
	runStubCase(t, "the last resource fails", func(t *testing.T, l *stubLab) {
		client := l.open(l.a, l.b)
		l.b.fail("Decision", errStubDenied)
		d, begun := l.doubt(stubLastResourceTx(), l.a), time.Now()
		require.ErrorAs(t, client.Finish(l.ctx(), d.id, never), new(*UnknownError))
		require.Equal(t, client.config.Grace+client.config.AnswerTime, time.Since(begun))
	})
}

func TestFinishAsksNoOperatorIfNothingIsPrepared(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		forgotten, lost := l.doubt(stubLastResourceTx()), l.doubt(stubPaxosTx())
		require.ErrorIs(t, l.open(l.b).Finish(l.ctx(), forgotten.id, never), ErrForgotten)
		client := l.open(l.a, l.b)
		require.ErrorIs(t, client.Finish(l.ctx(), lost.id, never), ErrForgotten)
		require.Error(t, client.Finish(l.ctx(), "no ID", never))
	})
}

func TestHeuristicCompletionAppliesChoiceToParticipants(t *testing.T) {
	for name, c := range map[string]struct {
		tx     core.TxID
		commit bool
		want   error
	}{
		"range is gone, commit":       {stubLastResourceTx(), true, nil},
		"range is gone, roll back":    {stubLastResourceTx(), false, ErrAborted},
		"servers are gone, commit":    {stubPaxosTx(), true, nil},
		"servers are gone, roll back": {stubPaxosTx(), false, ErrAborted},
	} {
		runStubCase(t, name, func(t *testing.T, l *stubLab) {
			client := l.open(l.a, l.b, l.c)
			d, want := l.doubt(c.tx, l.a), stubOutcome(c.commit)
			require.Equal(t, c.want, client.Finish(l.ctx(), d.id, operatorChooses(c.commit)))
			require.Equal(t, want, d.in(l.a))
			require.Equal(t, []core.Value{want, want, core.NoValue},
				[]core.Value{l.a.decision(c.tx), l.b.decision(c.tx), l.c.decision(c.tx)})
			require.Equal(t, c.want, client.Finish(l.ctx(), d.id, never), "it can be repeated")
		})
	}
}

func TestHeuristicCompletionNeedsChoiceAndAllParticipants(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		d := l.doubt(stubPaxosTx(), l.a, l.b)
		commit := operatorChooses(true)
		require.ErrorContains(t, l.open(l.a).Finish(l.ctx(), d.id, commit), "database 2 is a")
		require.ErrorContains(t, l.open(l.b).Finish(l.ctx(), d.id, commit), "database 1 is a")
		require.ErrorContains(t, l.open(l.a, l.b).Finish(l.ctx(), d.id, never), "no operator")
		for _, db := range []*stubDB{l.a, l.b} {
			require.Equal(t, core.Prepared, d.in(db))
			require.Equal(t, core.NoValue, db.decision(d.tx))
		}
	})
}

// TestInterruptedHeuristicCompletionStaysAtomic covers invariant T9. One request fails while an
// operator commits, and then a second operator tries to roll back.
func TestInterruptedHeuristicCompletionStaysAtomic(t *testing.T) {
	for _, c := range []struct {
		db     int
		method string
		nth    int
		want   core.Value // Committed once database 2 has the first operator's record
	}{
		{1, "ListPrepared", 1, core.Aborted},
		{1, "PeekDecision", 1, core.Aborted},
		{1, "PeekDecision", 2, core.Aborted},
		{2, "InsertHeuristic", 1, core.Aborted},
		{2, "Decision", 1, core.Committed},
		{1, "InsertHeuristic", 1, core.Committed},
		{1, "Decision", 1, core.Committed},
		{1, "Resolve", 1, core.Committed},
		{2, "Resolve", 1, core.Committed},
	} {
		runStubCase(t, c.method, func(t *testing.T, l *stubLab) {
			client := l.open(l.a, l.b)
			d, calls := l.doubt(stubPaxosTx(), l.a, l.b), 0
			[]*stubDB{l.a, l.b}[c.db-1].before(c.method, func(context.Context) error {
				if calls++; calls == c.nth {
					return errStubDenied
				}
				return nil
			})
			require.ErrorIs(t, client.Finish(l.ctx(), d.id, operatorChooses(true)), errStubDenied)
			if c.method != "Resolve" {
				require.Zero(t, l.a.count("Resolve")+l.b.count("Resolve"))
			}
			want := map[core.Value]error{core.Aborted: ErrAborted}[c.want]
			require.Equal(t, want, client.Finish(l.ctx(), d.id, operatorChooses(false)))
			require.Equal(t, []core.Value{c.want, c.want}, []core.Value{d.in(l.a), d.in(l.b)})
		})
	}
}

func TestSlowerOperatorAdoptsRecordedDecision(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		d := l.doubt(stubPaxosTx(), l.a, l.b)
		require.NoError(t, l.open(l.a, l.b).Finish(l.ctx(), d.id, func(Doubt) (bool, error) {
			return false, l.b.InsertHeuristic(l.ctx(), d.tx, true)
		}))
		require.Equal(t, core.Committed, d.in(l.a))
		require.Equal(t, core.Committed, d.in(l.b))
	})
}

// TestHeuristicDecisionSurvivesInOneParticipant: database 2 was restored, and has lost its record.
func TestHeuristicDecisionSurvivesInOneParticipant(t *testing.T) {
	for commit, want := range map[bool]error{true: nil, false: ErrAborted} {
		runStubLab(t, func(t *testing.T, l *stubLab) {
			d := l.doubt(stubPaxosTx(), l.b)
			require.NoError(t, l.a.InsertHeuristic(l.ctx(), d.tx, commit))
			require.Equal(t, want, l.open(l.a, l.b).Finish(l.ctx(), d.id, never))
			require.Equal(t, stubOutcome(commit), l.b.decision(d.tx))
			require.Equal(t, stubOutcome(commit), d.in(l.b))
		})
	}
}
