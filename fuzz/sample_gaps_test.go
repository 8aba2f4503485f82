package fuzz

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
	"paxoscommit/internal/observed"
	"paxoscommit/internal/observed/observedtest"
)

// showsLater has an acceptor whose records show no vote in the first run that logs one.
type showsLater struct {
	observedtest.Store
	logged *int
}

func (p showsLater) New() core.Machine { return &voteFilter{p.Store.New(), p.logged} }

type voteFilter struct {
	core.Machine
	logged *int
}

func (m *voteFilter) CopyFrom(src core.Machine) { m.Machine.CopyFrom(src.(*voteFilter).Machine) }

func (m *voteFilter) Step(in *core.Input, out *core.Output) error {
	err := m.Machine.Step(in, out)
	for i := range out.Records {
		if r := &out.Records[i]; r.Role.Kind == core.Acceptor {
			*m.logged++
			if *m.logged == 1 {
				r.Votes = core.Votes{}
			}
		}
	}
	return err
}

// A run of one transaction has only one vote, which may be aborted, or hidden as here.
func TestTargetJudgesGapsByMoreThanOneRun(t *testing.T) {
	store := observedtest.Store{LogsVotes: true, OwnCommitRule: true}
	o := Options{Protocol: showsLater{store, new(int)}, Faults: Refusals, Txns: 1}
	gaps := o.sampleGaps(t.Context())
	require.Equal(t, 1, len(gaps), "%v", gaps)
	require.Equal(t, observed.Durability, gaps[0].What)
}
