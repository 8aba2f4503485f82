package txn

import (
	"testing"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// doubt leaves a transaction prepared in these databases, as if its client had crashed.
func (l *scriptLab) doubt(x scriptTx, preparedIn ...*scriptDB) scriptTx {
	for _, db := range preparedIn {
		db.plant(0, db.xidOf(x))
	}
	return x
}

func operatorChooses(commit bool) func(Doubt) (bool, error) {
	return func(Doubt) (bool, error) { return commit, nil }
}

func TestEmptyDoubtsMeansThatNothingIsInDoubt(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).addRange(-foreignRange, "2=b ", 0)
		list, err := Doubts(limited(t), l.config())
		require.NoError(t, err)
		require.Empty(t, list)

		l.db(2).fail("ListPrepared", errScriptDown)
		_, err = Doubts(limited(t), l.config())
		require.ErrorIs(t, err, errScriptDown)
		_, err = Doubts(limited(t), l.config(l.only(1)))
		require.ErrorContains(t, err, "database 2 is a participant but was not scanned")
		_, err = Doubts(limited(t), l.config(func(c *Config) { c.Databases = nil }))
		require.ErrorContains(t, err, "Config.Databases is empty")

		d := l.doubt(foreignLastResourceTx(1), l.db(1))
		list, err = Doubts(limited(t), l.config(l.only(1)))
		require.NoError(t, err)
		require.Len(t, list, 1)
		require.Equal(t, d.String(), list[0].ID)
	})
}

func TestFinishWaitsForRecovery(t *testing.T) {
	runScriptCase(t, "undecided", withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).addRange(foreignRange, "", 0)
		d := l.doubt(foreignLastResourceTx(1), l.db(1))
		require.Equal(t, ErrAborted, client.Finish(limited(t), d.String(), never))
		require.Equal(t, core.Aborted, l.db(1).state(d))
	})
	runScriptCase(t, "committed", withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).addRange(foreignRange, "", 0)
		d := l.doubt(foreignLastResourceTx(1), l.db(1))
		l.db(2).decide(d.id, core.Committed)
		scans := l.db(1).count("ListPrepared")
		require.ErrorContains(t, client.Finish(within(t, time.Second), d.String(), never),
			"still unresolved")
		require.Less(t, l.db(1).count("ListPrepared")-scans, 10, "it pauses between scans")

		time.AfterFunc(time.Second/2, func() { l.db(1).fail("ListPrepared", errScript) })
		require.ErrorIs(t, client.Finish(within(t, time.Second), d.String(), never), errScript)
		l.db(1).fail("ListPrepared", nil)
		require.NoError(t, client.Finish(limited(t), d.String(), never))
		require.Equal(t, core.Committed, l.db(1).state(d))
	})
	runScriptCase(t, "last resource fails", withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).fail("Decision", errScript)
		d, begun := l.doubt(foreignLastResourceTx(1), l.db(1)), time.Now()
		require.ErrorAs(t, client.Finish(limited(t), d.String(), never), new(*UnknownError))
		require.Equal(t, client.config.Grace+client.config.AnswerTime, time.Since(begun))
	})
}

func TestFinishAsksNoOperatorIfNothingIsPrepared(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		forgotten, lost := foreignLastResourceTx(1), foreignTx(1, 1)
		client := l.open(l.only(2))
		require.ErrorIs(t, client.Finish(limited(t), forgotten.String(), never), ErrForgotten)
		client = l.open()
		require.ErrorIs(t, client.Finish(limited(t), lost.String(), never), ErrForgotten)
		require.Error(t, client.Finish(limited(t), "no ID", never))
	})
}

func TestHeuristicCompletionAppliesChoiceToParticipants(t *testing.T) {
	for name, c := range map[string]struct {
		tx     scriptTx
		commit bool
		want   error
	}{
		"range is gone, commit":       {foreignLastResourceTx(1), true, nil},
		"range is gone, roll back":    {foreignLastResourceTx(1), false, ErrAborted},
		"servers are gone, commit":    {foreignTx(1, 1), true, nil},
		"servers are gone, roll back": {foreignTx(1, 1), false, ErrAborted},
	} {
		runScriptCase(t, name, scriptSetup{}, func(t *testing.T, l *scriptLab) {
			client := l.open()
			d, want := l.doubt(c.tx, l.db(1)), outcomeFor(c.commit)
			require.Equal(t, c.want, client.Finish(limited(t), d.String(), operatorChooses(c.commit)))
			require.Equal(t, want, l.db(1).state(d))
			require.Equal(t, []core.Value{want, want, core.NoValue},
				[]core.Value{l.db(1).decision(d.id), l.db(2).decision(d.id), l.db(3).decision(d.id)})
			require.Equal(t, c.want, client.Finish(limited(t), d.String(), never), "it can be repeated")
		})
	}
}

func TestHeuristicCompletionNeedsChoiceAndAllParticipants(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
		commit := operatorChooses(true)
		require.ErrorContains(t, l.open(l.only(1)).Finish(limited(t), d.String(), commit),
			"database 2 is a")
		require.ErrorContains(t, l.open(l.only(2)).Finish(limited(t), d.String(), commit),
			"database 1 is a")
		require.ErrorContains(t, l.open().Finish(limited(t), d.String(), never), "no operator")
		for _, db := range []*scriptDB{l.db(1), l.db(2)} {
			require.Equal(t, core.Prepared, db.state(d))
			require.Equal(t, core.NoValue, db.decision(d.id))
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
		runScriptCase(t, c.method, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			client := l.open()
			d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
			l.db(c.db).on(c.method, onCall(c.nth, takes(0, errScript)))
			require.ErrorIs(t, client.Finish(limited(t), d.String(), operatorChooses(true)), errScript)
			if c.method != "Resolve" {
				require.Zero(t, l.db(1).count("Resolve")+l.db(2).count("Resolve"))
			}
			want := map[core.Value]error{core.Aborted: ErrAborted}[c.want]
			require.Equal(t, want, client.Finish(limited(t), d.String(), operatorChooses(false)))
			require.Equal(t, c.want, l.db(1).state(d))
			require.Equal(t, c.want, l.db(2).state(d))
		})
	}
}

func TestSlowerOperatorAdoptsRecordedDecision(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		d := l.doubt(foreignTx(1, 1), l.db(1), l.db(2))
		require.NoError(t, l.open().Finish(limited(t), d.String(), func(Doubt) (bool, error) {
			return false, l.db(2).InsertHeuristic(limited(t), d.id, true)
		}))
		require.Equal(t, core.Committed, l.db(1).state(d))
		require.Equal(t, core.Committed, l.db(2).state(d))
	})
}

// TestHeuristicDecisionSurvivesInOneParticipant: database 2 was restored, and has lost its record.
func TestHeuristicDecisionSurvivesInOneParticipant(t *testing.T) {
	for commit, want := range map[bool]error{true: nil, false: ErrAborted} {
		runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			d := l.doubt(foreignTx(1, 1), l.db(2))
			require.NoError(t, l.db(1).InsertHeuristic(limited(t), d.id, commit))
			require.Equal(t, want, l.open().Finish(limited(t), d.String(), never))
			require.Equal(t, outcomeFor(commit), l.db(2).decision(d.id))
			require.Equal(t, outcomeFor(commit), l.db(2).state(d))
		})
	}
}
