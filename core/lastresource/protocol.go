package lastresource

import (
	"math/bits"

	"paxoscommit/core"
)

// Protocol is last-resource commit.
type Protocol struct{}

// Name returns last-resource.
func (Protocol) Name() string { return "last-resource" }

// Options returns the names of the bits of core.Layout.Options, of which there are none.
func (Protocol) Options() []string { return nil }

// KeepsRows declares that the databases store the decisions; see core.RowKeeper.
func (Protocol) KeepsRows() {}

// Limits requires resource managers only.
func (Protocol) Limits() (least, most core.Sizes) {
	return core.Sizes{RMs: 1}, core.Sizes{RMs: core.MaxRMs}
}

// Validate accepts every layout within Limits that has each role on a node.
func (p Protocol) Validate(l *core.Layout) error { return l.Suits(p) }

// New returns a state machine. Call Reset before use.
func (Protocol) New() core.Machine { return core.NewProcess(rules{}) }

// Decider returns the last resource: the participant with the highest number. Any process can
// derive it from the XID of a prepared branch.
func Decider(members core.Set) core.Role {
	return core.Role{Kind: core.RM, ID: uint8(bits.Len64(uint64(members)))}
}

// rules are the core.Rules of this protocol.
type rules struct{}

// NewPart returns a resource manager: there is no other role.
func (rules) NewPart(core.RoleKind, *core.Process) core.Part { return &rm{} }

// Senders returns the allowed senders of each message type.
func (rules) Senders(*core.Layout) core.Senders {
	return core.Senders{core.RM: {
		core.MsgRequest:   core.FromClient | core.FromRM,
		core.MsgQuery:     core.FromClient | core.FromRM,
		core.MsgPrepare:   core.FromRM,
		core.MsgVote:      core.FromResource | core.FromRM,
		core.MsgFound:     core.FromResource,
		core.MsgDecided:   core.FromResource,
		core.MsgRowGone:   core.FromResource,
		core.MsgCommit:    core.FromRM,
		core.MsgAbort:     core.FromRM,
		core.MsgForgotten: core.FromRM,
		core.MsgDone:      core.FromResource,
	}}
}

// CheckMessage checks the sender or receiver of messages that must involve the last resource.
func (rules) CheckMessage(m *core.Message, _ *core.Layout) error {
	decider := Decider(m.Members)
	switch m.Type {
	case core.MsgDecided, core.MsgRowGone:
		if m.To != decider {
			return core.Malformed(m, "the receiver is not the last resource")
		}
	case core.MsgPrepare, core.MsgCommit, core.MsgAbort, core.MsgForgotten:
		if m.From != decider {
			return core.Malformed(m, "the sender is not the last resource")
		}
	default:
		if m.From.Kind == core.RM && m.To != decider {
			return core.Malformed(m, "the receiver is not the last resource")
		}
	}
	if m.Type == core.MsgDecided && m.Val != core.Committed && m.Val != core.Aborted {
		return core.Malformed(m, "invalid outcome")
	}
	return nil
}

// Writes returns false: a resource manager logs nothing.
func (rules) Writes(*core.Record, *core.Layout) bool { return false }
