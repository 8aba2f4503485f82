package explore

import (
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/specs"

	"github.com/stretchr/testify/require"
)

// traceOf returns specification events that lead to a state: every message ever sent, then the
// contents of the logs.
func (m *model) traceOf(s *state) *specs.Trace {
	t := &specs.Trace{RMs: uint64(m.cfg.Txns[0].Members), Acceptors: m.cfg.Layout.Acceptors}
	add := func(e specs.TraceEvent) { t.Events = append(t.Events, e) }
	accepts := func(acc uint8, mbal, bal core.Ballot, v core.Votes) {
		add(specs.TraceEvent{
			Type: specs.TraceAcceptor, ID: acc, MBal: uint32(mbal), Bal: uint32(bal),
			Prepared: uint64(v.Prepared), Aborted: uint64(v.Aborted),
		})
	}
	for k := range s.sent.all {
		switch g := &m.messages[k]; g.Type {
		case core.MsgPhase1a:
			add(specs.TraceEvent{Type: specs.TracePhase1a, Bal: uint32(g.Bal)})
		case core.MsgPhase2a:
			if g.Bal > 0 {
				add(specs.TraceEvent{
					Type: specs.TracePhase2a, Bal: uint32(g.Bal),
					Prepared: uint64(g.Votes.Prepared), Aborted: uint64(g.Votes.Aborted),
				})
			}
		case core.MsgPhase1b:
			accepts(g.From.ID, g.MBal, g.Bal, g.Votes)
		case core.MsgPhase2b:
			accepts(g.From.ID, g.Bal, g.Bal, g.Votes)
		case core.MsgCommit:
			add(specs.TraceEvent{Type: specs.TraceDecide, To: specs.Committed})
		case core.MsgAbort:
			add(specs.TraceEvent{Type: specs.TraceDecide, To: specs.Aborted})
		case core.MsgForget, core.MsgForgotten:
			add(specs.TraceEvent{Type: specs.TraceOver})
		default:
		}
	}
	for i := range m.n {
		log := m.part(s.parts[i]).data.Monitor()
		for rm := uint8(1); int(rm) <= m.cfg.Layout.RMs; rm++ {
			vote, outcome := log.RMState(0, rm)
			if vote != core.NoValue {
				add(specs.TraceEvent{Type: specs.TraceVote, ID: rm, To: rmState(vote, core.NoValue)})
			}
			if outcome != core.NoValue {
				add(specs.TraceEvent{Type: specs.TraceOutcome, ID: rm, To: rmState(vote, outcome)})
			}
		}
		for acc := uint8(1); int(acc) <= m.cfg.Layout.Acceptors; acc++ {
			if int(m.cfg.Layout.NodeOf(core.Role{Kind: core.Acceptor, ID: acc})) != i {
				continue
			}
			mbal, bal, votes := log.Acceptor(0, acc)
			gone := log.Forgot(0, core.Role{Kind: core.Acceptor, ID: acc})
			accepts(acc, mbal, bal, votes)
			if gone {
				add(specs.TraceEvent{Type: specs.TraceForget, ID: acc})
			}
		}
	}
	return t
}

// The states of the real machines must satisfy the inductive invariant that z3 proves. For each
// mutant, the test names the lemma that it violates.
func TestInvariantHoldsInEveryExploredState(t *testing.T) {
	for _, test := range []struct {
		name     string
		protocol core.Protocol
		size     Size
		breaks   string
		long     bool
	}{
		{"takeover", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1}, "", false},
		{"two members", correct, Size{RMs: 2, Acceptors: 1, Leaders: 1}, "", false},
		{"faster", paxoscommit.Protocol{Faster: true}, Size{RMs: 2, Acceptors: 1, Leaders: 1}, "", false},
		{"three acceptors", correct, Size{RMs: 1, Acceptors: 3, Leaders: 1}, "", false},
		{
			"three acceptors, takeover",
			correct,
			Size{RMs: 1, Acceptors: 3, Leaders: 1, Takeovers: 1},
			"", true,
		},
		{"crash", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 2, Crashes: 1}, "", true},
		{
			"skips phase 1", &mutant{correct, skipsPhase1},
			Size{RMs: 1, Acceptors: 3, Leaders: 1, Takeovers: 1},
			"ProposalIsSafe", false,
		},
		{
			"forgets its promise", &mutant{correct, keepsPromiseInMemory},
			Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Crashes: 1},
			"PromisesAreKept", false,
		},
		{
			"aborts without a ballot", &mutant{correct, abortsWithoutBallot},
			Size{RMs: 1, Acceptors: 3, Leaders: 1, Takeovers: 1},
			"AbortIsChosen", false,
		},
	} {
		if test.long && !alsoLong {
			continue
		}
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newConfig(t, test.protocol, test.size)
			c.Unreduced = true
			m := emptyModel(c)
			proof := specs.NewProof()
			r, err := mc.Explore(m, []mc.Property[state, step]{{
				Name: "Inv", Kind: mc.Always,
				Check: func(s state) error { return proof.CheckState(m.traceOf(&s)) },
			}}, mc.Options{Workers: 1, MaxStates: 5_000_000})
			require.NoError(t, err)
			t.Log(r.Distinct, "states", r.Findings())
			if test.breaks == "" {
				require.Equal(t, mc.Holds, r.Verdict)
				return
			}
			require.ErrorIs(t, r.Results[0].Err, specs.ErrInv)
			require.ErrorContains(t, r.Results[0].Err, test.breaks)
		})
	}
}
