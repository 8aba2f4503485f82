package explore

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/replicated"
	"paxoscommit/core/twophase"
	"paxoscommit/harness"

	"github.com/stretchr/testify/require"
)

// A survey is the result of a complete search, with the combinations of parts that it reached.
type survey struct {
	m            *model
	verdicts     []mc.Verdict
	combinations map[[maxParts]uint32]bool
}

// newSurvey searches a model. It returns nil if the model has more states than the limit.
func newSurvey(t *testing.T, m *model, limit uint64) *survey {
	t.Helper()
	x := &survey{m: m, combinations: map[[maxParts]uint32]bool{}}
	collect := mc.Property[state, step]{Kind: mc.Always, Check: func(s state) error {
		x.combinations[s.parts] = true
		for _, sym := range m.symmetries {
			x.combinations[sym.image(m, &s).parts] = true
		}
		return nil
	}}
	r, err := mc.Explore(m, append(m.properties(), collect),
		mc.Options{Workers: 1, Continue: true, MaxStates: limit})
	require.NoError(t, err)
	require.NoError(t, m.Err())
	if !r.Complete {
		return nil
	}
	for _, res := range r.Results {
		x.verdicts = append(x.verdicts, res.Verdict)
	}
	return x
}

// A view appends what a comparison observes of a part.
type view func(p *harness.Part, dst []byte) []byte

func evidenceOf(p *harness.Part, dst []byte) []byte { return p.Monitor().AppendEvidence(dst) }

func machineOf(p *harness.Part, dst []byte) []byte {
	if p.Machine() == nil {
		return append(dst, "down"...)
	}
	return p.Machine().AppendKey(dst)
}

func (x *survey) project(v view) map[string]bool {
	seen := map[string]bool{}
	var key []byte
	for parts := range x.combinations {
		key = key[:0]
		for _, id := range parts[:x.m.n] {
			key = append(v(x.m.part(id).data, key), '|')
		}
		seen[string(key)] = true
	}
	return seen
}

func (x *survey) requireSame(t *testing.T, reduced *survey, v view) {
	t.Helper()
	require.Equal(t, x.verdicts, reduced.verdicts)
	want, got := x.project(v), reduced.project(v)
	require.True(t, maps.Equal(want, got), "%d combinations, but %d with %s", len(want), len(got),
		reduced.m.reduction())
}

// compareReductions adds the reductions to the unreduced search one layer at a time, and requires
// that each layer preserves the verdicts and what it claims to preserve. It returns the fully
// reduced model, or nil if the unreduced one has more states than the limit.
func compareReductions(t *testing.T, c *Config, limit uint64) *model {
	t.Helper()
	whole := *c
	whole.Unreduced = true
	unreduced := newSurvey(t, emptyModel(&whole), limit)
	if unreduced == nil {
		return nil
	}
	m := emptyModel(c)
	m.eagerReplies = false
	fused := newSurvey(t, m, 0)
	unreduced.requireSame(t, fused, machineOf)
	lazy := newSurvey(t, emptyModel(c), 0)
	fused.requireSame(t, lazy, (*harness.Part).AppendKey)
	return lazy.comparePrepared(t)
}

// comparePrepared compares the reductions that need the preparation with x, which has none of them.
func (x *survey) comparePrepared(t *testing.T) *model {
	t.Helper()
	c := x.m.cfg
	everyPart := *c
	everyPart.NonBlocking = true
	m := newBounded(t, &everyPart)
	everyPart.NonBlocking = false // only its reductions are of interest
	require.True(t, m.pruned)
	x.requireSame(t, newSurvey(t, m, 0), (*harness.Part).AppendKey)

	m = newBounded(t, c)
	require.True(t, m.partialOrder)
	x.requireSame(t, newSurvey(t, m, 0), evidenceOf)
	return m
}

var retaining = paxoscommit.Protocol{Keep: 1}

func TestReductionsMatchUnreducedSearch(t *testing.T) {
	for _, w := range worlds([]world{
		{"crash", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 1}},
		{"takeover", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: 1, Refusals: 1}},
		{"symmetry", correct, Size{RMs: 1, Acceptors: 3, Leaders: 1}},
		{"lock conflict", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Clients: 2}},
		{"low-water mark", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Txns: 2}},
		{"two-phase commit", twophase.Protocol{}, Size{RMs: 1, Txns: 2, Takeovers: 1}},
	}, []world{
		{"replacement", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Clients: 2, Replacements: 1}},
		{"switch", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Switches: 1}},
		{"registrar", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Registrars: 1, Timeouts: 1}},
		{"replicas", replicated.Protocol{}, Size{RMs: 1, Replicas: 1, Takeovers: 1}},
		{"two crashes", correct, Size{RMs: 1, Acceptors: 1, Leaders: 1, Crashes: 2}},
	}) {
		t.Run(w.name, func(t *testing.T) {
			skipShortIf(t, w.size.Txns > 0)
			require.NotNil(t, compareReductions(t, newConfig(t, w.protocol, w.size), 1<<22))
		})
	}
}

// These models have millions of unreduced states, so the reference is the search without the
// preparation, which the test above compares with the unreduced one.
func TestPreparedReductionsMatchLazySearchOfTwoTransactions(t *testing.T) {
	for _, w := range worlds([]world{
		{"symmetry", retaining, Size{RMs: 1, Acceptors: 3, Leaders: 1, Clients: 2}},
		{"rewind", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Clients: 2, Rewinds: 1}},
		{"takeover", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Txns: 2, Takeovers: 1}},
		{"replacement", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Txns: 2, Replacements: 1}},
	}, []world{
		{"two participants", retaining, Size{RMs: 2, Acceptors: 1, Leaders: 1, Txns: 2}},
		{"crash", retaining, Size{RMs: 1, Acceptors: 1, Leaders: 1, Txns: 2, Crashes: 1}},
	}) {
		t.Run(w.name, func(t *testing.T) {
			skipShortIf(t, w.size.Clients > 0)
			newSurvey(t, emptyModel(newConfig(t, w.protocol, w.size)), 0).comparePrepared(t)
		})
	}
}

var automata = flag.Uint64("automata", 60, "number of random protocols to compare")

// Random automata have what the real protocols lack: cycles, repeated records, and a recovery that
// depends on the order of the log.
func TestReductionsMatchUnreducedSearchOfRandomProtocols(t *testing.T) {
	sizes := []Size{
		{RMs: 2, Clients: 2},
		{RMs: 3, Txns: 2},
		{RMs: 2, Txns: 2, Crashes: 1},
		{RMs: 2, Crashes: 2},
		{RMs: 2, Takeovers: 2, Deaths: 1},
		{RMs: 2, Takeovers: 1, Crashes: 1},
	}
	seeds := *automata
	if alsoLong {
		seeds *= 10
	}
	compared, stalled := map[Size]int{}, false
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			z := sizes[seed%uint64(len(sizes))]
			if m := compareReductions(t, newConfig(t, randomProtocol(seed), z), 5000); m != nil {
				compared[z]++
				stalled = stalled || m.stalledLogs
			}
		})
	}
	t.Log("small enough to compare:", compared)
	require.Len(t, compared, len(sizes))
	require.True(t, stalled)
}

// randomProtocol is a seed that determines the transitions of each node's automaton.
type randomProtocol uint64

func (randomProtocol) Name() string                { return "random" }
func (randomProtocol) Options() []string           { return nil }
func (randomProtocol) Validate(*core.Layout) error { return nil }
func (p randomProtocol) New() core.Machine         { return &automaton{seed: uint64(p)} }

func (randomProtocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1}, core.Sizes{RMs: 3}
}

// automaton writes records only when its level rises, so that the unreduced model is finite.
type automaton struct {
	seed                 uint64
	id, rms, level, mode uint8
}

func (a *automaton) Reset(l *core.Layout, n core.NodeID) {
	*a = automaton{seed: a.seed, id: uint8(n), rms: uint8(l.RMs)}
}

func (a *automaton) CopyFrom(src core.Machine)   { *a = *src.(*automaton) }
func (a *automaton) AppendKey(dst []byte) []byte { return append(dst, a.level, a.mode) }

func (a *automaton) Step(in *core.Input, out *core.Output) error {
	switch in.Type {
	case core.InputMessage:
		a.react(in.Msg.Tx, uint64(in.Msg.Type)<<8|uint64(in.Msg.Bal), out)
	case core.InputTimer:
		a.react(in.Timer.Tx, 0, out)
	case core.InputRecord:
		a.level, a.mode = uint8(in.Rec.Bal), 2 // a mode that only recovery reaches
	default:
	}
	return nil
}

func (a *automaton) react(tx core.TxID, input uint64, out *core.Output) {
	r := rand.New(rand.NewPCG(a.seed, newFingerprint(fmt.Append(nil, *a, tx, input)).hi))
	me, members := core.Role{Kind: core.RM, ID: a.id}, core.FullSet(int(a.rms))
	send := func(t core.MsgType, to core.Role) *core.Message {
		list := [...]*[]core.Message{&out.Send, &out.Gated}[r.IntN(2)]
		return core.PutMessage(list, t, me, to, tx, members)
	}
	peer := core.Role{Kind: core.RM, ID: (a.id+uint8(r.IntN(int(a.rms)-1)))%a.rms + 1}
	if a.level == 0 || r.IntN(6) == 0 {
		send(core.MsgQuery, peer).Bal = core.Ballot(r.IntN(3))
	}
	switch n := r.IntN(10); {
	case n < 5 && a.level < 2:
		a.level++
		for range r.IntN(3) {
			out.Write(core.RecordPreCommit, me, tx, members).Bal = core.Ballot(1 + r.IntN(2))
		}
		core.PutTimer(&out.Arm, core.TimerTakeOver, me, tx, core.Await{})
	case n == 5:
		a.mode = uint8(r.IntN(2))
	case n == 6:
		send(core.MsgVote, peer).Val = core.Aborted // evidence
	case n == 7:
		send(core.MsgAbort, core.Role{Kind: core.Client, ID: uint8(tx.Origin)})
	}
}
