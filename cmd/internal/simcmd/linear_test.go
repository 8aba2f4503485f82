package simcmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/cli"

	"github.com/stretchr/testify/require"
)

// linear is a commit protocol without a coordinator. Each resource manager that has prepared asks
// the next one. The last one decides, and the outcome goes back the same way. The only client is
// client 1, which asks rm1.
type linear struct{}

func (linear) Name() string                     { return "linear" }
func (linear) Options() []string                { return nil }
func (linear) Validate(*core.Layout) error      { return nil }
func (linear) Limits() (least, most core.Sizes) { return core.Sizes{RMs: 1}, core.Sizes{RMs: 5} }
func (linear) New() core.Machine                { return relay{} }

// relay is a resource manager. It has no state: each message says all that it needs. It sends each
// message once.
type relay struct{}

func (relay) Reset(*core.Layout, core.NodeID) {}
func (relay) CopyFrom(core.Machine)           {}
func (relay) AppendKey(b []byte) []byte       { return b }

func (relay) Step(in *core.Input, out *core.Output) error {
	if in.Type != core.InputMessage {
		return nil
	}
	m := &in.Msg
	me := m.To.ID
	send := func(k core.RoleKind, id uint8, t core.MsgType) {
		core.PutMessage(&out.Gated, t, m.To, core.Role{Kind: k, ID: id}, m.Tx, m.Members)
	}
	back := func(t core.MsgType) {
		if me == 1 {
			send(core.Client, 1, t)
		} else {
			send(core.RM, me-1, t)
		}
	}
	switch m.Type {
	case core.MsgRequest, core.MsgPrepare:
		send(core.Resource, me, core.MsgPrepare)
	case core.MsgVote:
		out.Write(core.RecordVote, m.To, m.Tx, m.Members).Val = m.Val
		switch {
		case m.Val == core.Aborted:
			back(core.MsgAbort)
		case m.Members.Has(me + 1):
			send(core.RM, me+1, core.MsgPrepare)
		default:
			send(core.Resource, me, core.MsgCommit)
		}
	case core.MsgCommit, core.MsgAbort:
		send(core.Resource, me, m.Type)
	case core.MsgDone:
		out.Write(core.RecordOutcome, m.To, m.Tx, m.Members).Val = m.Val
		back(core.OutcomeMsg(m.Val))
	default:
	}
	return nil
}

// A resource manager of linear asks its database for a vote whenever the client asks. The database
// votes once.
func TestReplayExplainsMissingSecondVote(t *testing.T) {
	file := filepath.Join(t.TempDir(), "twice.schedule")
	require.NoError(t, os.WriteFile(file, []byte(`paxoscommit schedule 2
protocol linear
timing asynchronous
node n1 rm1
accounts 1 opening 100
txn c1.1 rm1 {"read":["a"]}
begin cl1
deliver cl1->rm1 request tx=c1.1
deliver rm1->res1 prepare tx=c1.1
fire cl1 retry tx=c1.1
deliver cl1->rm1 request tx=c1.1
deliver rm1->res1 prepare tx=c1.1
crash-keep n1
end
`), 0o666))
	var stdout, stderr bytes.Buffer
	run([]string{"replay", "--step", file}, strings.NewReader(""), &stdout, &stderr, linear{})
	require.Contains(t, stdout.String(), "res1 does not respond: it votes once, ", "%s", &stderr)
}

func TestProtocolWithoutCoordinator(t *testing.T) {
	for _, c := range []struct {
		args string
		code int
		want string
	}{
		{"fuzz --runs 1000 --rms 1 --clients 1 --faults timeouts", cli.ExitHolds, "Holds: "},
		{"explore --rms 2", cli.ExitHolds, "Holds: "},
		{"drill matrix --protocol linear", cli.ExitHolds, "before      rm1 dies   rm2 is cut off\n"},
		{"census --protocol linear --timing synchronous", cli.ExitViolated, "\n  rm2 dies "},
		{"costs --protocol linear", cli.ExitHolds, "linear    apart "},
	} {
		var stdout, stderr bytes.Buffer
		code := run(strings.Fields(c.args), strings.NewReader(""), &stdout, &stderr, linear{})
		require.Equal(t, c.code, code, "%s\n%s%s", c.args, &stdout, &stderr)
		require.Contains(t, stdout.String(), c.want, c.args)
	}
}
