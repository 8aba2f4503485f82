package course

import (
	"cmp"
	"slices"

	"paxoscommit/core"
	"paxoscommit/internal/wire"
	"paxoscommit/internal/wire/work"
)

// With Config.Apart each node has one role, and the nodes exchange the messages of package core.
// All nodes receive an init with the same participants, acceptors and protocol, which defaults to
// Paxos Commit. The node that is neither a participant nor an acceptor is the coordinator.

// sharedProtocol returns the protocol that all nodes run.
func (s *Session) sharedProtocol() string { return cmp.Or(s.config.Protocol, paxosCommit) }

// sendRemote sends a message to the node that hosts its receiver.
func (s *Session) sendRemote(p *deployment, e *work.Message) {
	dest := p.name(e.Msg.To)
	if dest == "" {
		return // to the coordinator, whose name is not known yet
	}
	s.config.Send(dest, e)
}

// receiveRemote handles a message from another node.
func (s *Session) receiveRemote(l *wire.Line) error {
	e, err := work.Parse(l.Body)
	if err != nil {
		return err
	}
	p, err := s.deployment(s.sharedProtocol(), s.config.Participants, s.config.Acceptors)
	if err != nil {
		return err
	}
	m := &e.Msg
	coordinates := []core.RoleKind{core.Leader, core.TM, core.Client}
	if slices.Contains(coordinates, m.From.Kind) && p.self == "" {
		if err := s.names.write(&note{Coordinator: l.Src}); err != nil {
			return err
		}
		p.self = l.Src
	}
	if p.layout.NodeOf(m.To) == 0 || !p.mine(m.To) ||
		m.From.Kind != core.Client && (p.layout.NodeOf(m.From) == 0 || p.name(m.From) != l.Src) {
		return wire.Errorf(wire.MalformedRequest, "no message from %v at %.40q to %v here", m.From,
			l.Src, m.To)
	}
	p.deliver(p.txns[m.Tx], &e)
	return nil
}
