package variants

import (
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness/explore"

	"github.com/stretchr/testify/require"
)

// unmemoized hides that the keys of a protocol are derived, so the model checker uses no memo.
type unmemoized struct{ core.Protocol }

func (p unmemoized) Unwrap() core.Protocol { return p.Protocol }

func (p unmemoized) New() core.Machine { return unmemoizedMachine{p.Protocol.New()} }

type unmemoizedMachine struct{ core.Machine }

func (m unmemoizedMachine) Interned() core.Machine { return m.Machine }

func (m unmemoizedMachine) CopyFrom(src core.Machine) { m.Machine.CopyFrom(src) }

func (m unmemoizedMachine) Remember(do func(core.Role, core.TxID)) {
	m.Machine.(core.Rememberer).Remember(do)
}

func TestMemoChangesNoResultOfTheSeries(t *testing.T) {
	series := func(p core.Protocol) []explore.Result {
		s := explore.Series{Protocol: p, IsAdmitted: true}
		s.Least, s.Most = p.Limits()
		models, err := s.Explore(mc.Options{Workers: 1, MaxStates: 2000})
		require.NoError(t, err)
		return models
	}
	list := []TwoPhase{{StopsAfter: 1}, {}, {Asks: 20}, {Statistics: true}, {LosesCommit: true}}
	if testing.Short() {
		list = list[:2]
	}
	verdicts := map[mc.Verdict]bool{}
	for _, p := range list {
		want, got := series(unmemoized{p}), series(p)
		require.Len(t, got, len(want), p)
		for i, m := range want {
			w, g := m.Report, got[i].Report
			verdicts[w.Verdict] = true
			g.Bytes = w.Bytes
			require.Equal(t, w.Stats, g.Stats, p)
			require.Equal(t, w.Violation, g.Violation, p)
			if w.Schedule != nil {
				require.Equal(t, w.Schedule.String(), g.Schedule.String(), p)
			}
		}
	}
	require.True(t, verdicts[mc.Holds] && verdicts[mc.Violated], verdicts)
}
