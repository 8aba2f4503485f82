package variants

import (
	"strings"
	"testing"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/fuzz"

	"github.com/stretchr/testify/require"
)

func TestClientHearsAnAbortWithARegistrarBeforeAnyTimeout(t *testing.T) {
	text := storedLiveness(t, "20938615/abort-with-registrar")
	r := endChecksOf(t, text, paxoscommit.Protocol{})
	require.Empty(t, r.AbortAwaits)

	silent := edited{edit: omitting(func(m core.Message) bool {
		return m.Type == core.MsgAbort && m.From.Kind == core.RM && m.To.Kind == core.Client
	})}
	text = strings.Replace(text, "protocol paxos-commit", "protocol edited", 1)
	require.NotEmpty(t, endChecksOf(t, text, silent).AbortAwaits, "the schedule can show a wait")
}

// With one acceptor, the message that starts a transaction at a role can also decide it.
func TestNoStepArmsAndDisarmsOneTimer(t *testing.T) {
	var both []core.Timer
	watch := func(_ *core.Input, out *core.Output) {
		for _, a := range out.Arm {
			for _, d := range out.Disarm {
				if a.Role == d.Role && a.Kind == d.Kind && a.Tx == d.Tx {
					both = append(both, a)
				}
			}
		}
	}
	for _, p := range []paxoscommit.Protocol{{}, {Faster: true}, {Keep: 1}, {Faster: true, Keep: 1}} {
		o := fuzz.Options{
			Protocol: edited{Protocol: p, edit: watch}, Faults: fuzz.AllFaults, Acceptors: 1,
		}
		r, err := (&fuzz.Campaign{Options: o, Runs: 500, Workers: 1}).Run(t.Context())
		require.NoError(t, err)
		require.Nil(t, r.Failure)
		require.Empty(t, both, p.Name())
	}
}
