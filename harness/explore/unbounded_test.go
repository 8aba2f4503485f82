package explore

import (
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/twophase"

	"github.com/stretchr/testify/require"
)

// asksAgain is a resource manager that sends its database a PREPARE for every request.
func asksAgain(_ *core.Layout, in *core.Input, out *core.Output) {
	if m := &in.Msg; in.Type == core.InputMessage && m.Type == core.MsgRequest &&
		m.To.Kind == core.RM && len(out.Send) == 0 {
		res := core.Role{Kind: core.Resource, ID: m.To.ID}
		core.PutMessage(&out.Send, core.MsgPrepare, m.To, res, m.Tx, m.Members)
	}
}

func TestRepeatedDatabaseRequestsAreCapped(t *testing.T) {
	c := newConfig(t, &mutant{twophase.Protocol{}, asksAgain}, Size{RMs: 1})
	r := visit(t, c)
	require.Equal(t, mc.Holds, r.Verdict)
	require.Contains(t, r.Reduction, "two-copies")

	c.Unreduced = true
	_, err := Explore(c, bounded(mc.Options{}))
	require.ErrorIs(t, err, ErrTooLarge)
	require.ErrorContains(t, err, "rm1 sends rm1->res1 prepare tx=c1.1 repeatedly")
}

// hoarding is a protocol whose machines grow with every input.
type hoarding struct{ core.Protocol }

func (p hoarding) New() core.Machine { return &hoarder{Machine: p.Protocol.New()} }

type hoarder struct {
	core.Machine
	seen []byte
}

func (m *hoarder) Reset(l *core.Layout, n core.NodeID) {
	m.seen = m.seen[:0]
	m.Machine.Reset(l, n)
}

func (m *hoarder) CopyFrom(src core.Machine) {
	m.seen = append(m.seen[:0], src.(*hoarder).seen...)
	m.Machine.CopyFrom(src.(*hoarder).Machine)
}

func (m *hoarder) AppendKey(dst []byte) []byte {
	return m.Machine.AppendKey(append(dst, m.seen...))
}

func (m *hoarder) Step(in *core.Input, out *core.Output) error {
	m.seen = append(m.seen, make([]byte, 100)...)
	return m.Machine.Step(in, out)
}

func TestUnboundedStateIsDiagnosedAtEachLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("a large model")
	}
	c := newConfig(t, hoarding{twophase.Protocol{}}, Size{RMs: 1})
	for _, tc := range []struct {
		limit mc.Limit
		o     mc.Options
	}{
		{mc.LimitStates, mc.Options{MaxStates: 2500}},
		{mc.LimitBytes, mc.Options{MaxBytes: 64 << 20}},
		{mc.Stopped, mc.Options{Progress: func(p mc.Progress) bool { return p.Bytes > 32<<20 }}},
	} {
		r, err := Explore(c, tc.o)
		require.NoError(t, err)
		require.Equal(t, mc.Unknown, r.Verdict)
		require.Equal(t, tc.limit, r.Limit)
		if tc.limit == mc.Stopped { // an interrupt implies nothing about growth
			require.Empty(t, r.Growing)
			continue
		}
		require.Contains(t, r.Growing, " local states; raise the limit, unless its machine")
		require.Less(t, r.Parts, 3000, "the size of each part must count too")
	}
}
