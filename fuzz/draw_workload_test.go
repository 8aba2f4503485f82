package fuzz

import (
	"errors"
	"math"
	"testing"

	"paxoscommit/core"
	"paxoscommit/fuzz/internal/require"
	"paxoscommit/harness"
)

// eachConfig draws the configurations of many runs without executing them. All must be valid.
func eachConfig(t *testing.T, p core.Protocol, visit func(*harness.Config)) {
	t.Helper()
	r := newRunner(&Options{Protocol: p, Faults: AllFaults})
	for i := range uint64(defaultCheckRuns) {
		r.source.seed(0, i)
		require.NoError(t, r.drawer.draw(i))
		require.NoError(t, r.config.Validate())
		visit(&r.config)
	}
}

func TestWorkloadsNeedAtomicCommit(t *testing.T) {
	for _, name := range []string{"paxos-commit", "2pc"} {
		var all, distributed, wide int
		eachConfig(t, core.Named(Protocols(), name), func(c *harness.Config) {
			for _, txn := range c.Txns {
				all++
				if txn.Must().Len() >= 2 {
					distributed++
				}
				if txn.Must().Len() >= 3 && txn.Work.From != 0 {
					wide++
				}
			}
		})
		t.Logf("%s: of %d transactions %d are distributed, and %d write-lock three or more", name, all,
			distributed, wide)
		require.True(t, distributed > all/2 && wide > all/10)
	}
}

func TestRunsOfCheckReachTheLimits(t *testing.T) {
	var largest runSize
	var highest uint32
	eachConfig(t, Protocols()[0], func(c *harness.Config) {
		for d, n := range sizeOf(c) {
			largest[d] = max(largest[d], min(n, 256))
		}
		highest = max(highest, c.Txns[len(c.Txns)-1].ID.Seq)
	})
	require.Equal(t, runSize{
		core.MaxRMs, core.MaxAcceptors, core.MaxLeaders, 0, core.MaxClients, 256, core.MaxRMs,
		core.MaxRMs,
	}, largest)
	require.Equal(t, uint32(math.MaxUint32-1), highest)
}

// oddOnly is a protocol that rejects some sizes within its limits.
type oddOnly struct{ core.Protocol }

func (p oddOnly) Unwrap() core.Protocol { return p.Protocol }

func (p oddOnly) Validate(l *core.Layout) error {
	if l.Acceptors%2 == 0 {
		return errors.New("want an odd number of acceptors")
	}
	return p.Protocol.Validate(l)
}

func TestRejectedSizesAreDrawnAgain(t *testing.T) {
	o := Options{Protocol: oddOnly{Protocols()[0]}, Acceptors: 2}
	eachConfig(t, o.Protocol, func(*harness.Config) {})
	_, err := o.Config(0)
	require.Error(t, err)
	require.Contains(t, err.Error(), "odd number")
}

// local is a protocol whose Validate contradicts its limits.
type local struct{ core.Protocol }

func (p local) Unwrap() core.Protocol { return p.Protocol }

func (local) Validate(l *core.Layout) error {
	if l.RMs > 1 {
		return errors.New("too many")
	}
	return nil
}

func TestRejectingAllDistributedLayoutsIsAnError(t *testing.T) {
	o := Options{Protocol: local{Protocols()[0]}}
	require.ErrorIs(t, o.validate(), ErrUsage)
}
