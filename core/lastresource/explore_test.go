package lastresource

import (
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/harness/explore"

	"github.com/stretchr/testify/require"
)

// TestEveryState model-checks small configurations, and pins their state counts.
func TestEveryState(t *testing.T) {
	for _, w := range []struct {
		name     string
		protocol core.Protocol
		size     explore.Size
		states   uint64
		isLong   bool
	}{
		{"production", Protocol{}, explore.Size{RMs: 2, Timeouts: 1}, 1131, false},
		{"remembers", remembering{}, explore.Size{RMs: 2, Takeovers: 1}, 1890, true},
		{"remembers", remembering{}, explore.Size{RMs: 2, Switches: 1}, 604, true},
		{"remembers", remembering{}, explore.Size{RMs: 3, Takeovers: 1}, 101_649, true},
	} {
		if w.isLong && testing.Short() {
			continue
		}
		t.Run(w.name+" "+w.size.String(), func(t *testing.T) {
			c, err := explore.NewConfig(w.protocol, w.size)
			require.NoError(t, err)
			r, err := explore.Explore(c, mc.Options{MaxStates: 1 << 22, MaxBytes: 1 << 31})
			require.NoError(t, err)
			require.Equal(t, mc.Holds, r.Verdict, r.Violation)
			require.True(t, r.Complete)
			require.Equal(t, w.states, r.Distinct)
		})
	}
}

// remembering is the protocol with resource managers that keep each outcome forever. A delayed
// message is then answered at once, and does not restart the transaction. Model checking takes
// seconds, where the production protocol needs minutes.
type remembering struct {
	Protocol
	rules
}

func (remembering) New() core.Machine { return core.NewProcess(remembering{}) }

func (remembering) NewPart(core.RoleKind, *core.Process) core.Part { return &rememberingRM{} }

type rememberingRM struct {
	rm
	ended core.Table[core.Value]
}

func (r *rememberingRM) Reset(l *core.Layout, id core.Role) {
	r.rm.Reset(l, id)
	r.ended.Clear()
}

func (r *rememberingRM) CopyFrom(src core.Part) {
	s := src.(*rememberingRM)
	r.rm.CopyFrom(&s.rm)
	r.ended.CopyFrom(&s.ended)
}

func (r *rememberingRM) Describe(f core.Fields) core.Fields {
	return core.EachTx(r.rm.Describe(f), &r.ended,
		func(f core.Fields, _ core.TxID, v *core.Value) core.Fields { return f.Value("ended", *v) })
}

// Message answers from memory if the transaction has completed here. If the database reports it as
// prepared, the prepare was delayed, and the resource manager must resolve it.
func (r *rememberingRM) Message(m *core.Message, out *core.Output) error {
	if v := r.ended.Get(m.Tx); v != nil {
		switch holds := m.Type == core.MsgFound || m.Type == core.MsgVote; {
		case holds && m.From.Kind == core.Resource:
			t := r.txs.Put(m.Tx)
			t.members, t.outcome = m.Members, *v
			r.ended.Delete(m.Tx)
			step{&r.rm, m.Tx, t, out}.resolve()
		case holds || m.Type == core.MsgRequest || m.Type == core.MsgQuery:
			if m.From.Kind == core.Client || r.id == Decider(m.Members) {
				core.PutMessage(&out.Send, core.OutcomeMsg(*v), r.id, m.From, m.Tx, m.Members)
			}
		}
		return nil
	}
	outcome := core.NoValue
	if t := r.txs.Get(m.Tx); t != nil {
		outcome = t.outcome
	}
	err := r.rm.Message(m, out)
	for _, d := range out.Decided {
		outcome = d.Val
	}
	if outcome != core.NoValue && r.txs.Get(m.Tx) == nil {
		*r.ended.Put(m.Tx) = outcome
	}
	return err
}
