package admission_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
	"paxoscommit/core/twophase"
	"paxoscommit/internal/admission"
)

// uncopied has machines that count their inputs, and whose CopyFrom omits the count.
type uncopied struct{ twophase.Protocol }

func (uncopied) New() core.Machine { return &uncopiedCount{} }

type uncopiedCount struct{ n byte }

func (m *uncopiedCount) Reset(*core.Layout, core.NodeID) { m.n = 0 }
func (m *uncopiedCount) CopyFrom(core.Machine)           {}
func (m *uncopiedCount) AppendKey(dst []byte) []byte     { return append(dst, m.n) }

func (m *uncopiedCount) Step(*core.Input, *core.Output) error {
	m.n++
	return nil
}

func TestCopyIsTestedInARunOfOneInput(t *testing.T) {
	l, err := core.NewLayout(core.Sizes{RMs: 1, TMs: 1})
	require.NoError(t, err)
	err = admission.Check(uncopied{}, func(p core.Protocol, _ func() bool) {
		defer func() { _ = recover() }() // a sampler ignores a run that panics
		m := p.New()
		m.Reset(l, 1)
		_ = m.Step(&core.Input{Type: core.InputMessage}, &core.Output{})
	})
	require.ErrorContains(t, err, "CopyFrom")
}
