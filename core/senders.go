package core

import "fmt"

// From is a set of kinds of role that may send a message to a receiver.
type From uint8

// The members of a From set. Each kind of role k has the bit 1<<k.
const (
	FromPeer      From = 1 << NoRole // another replica of the receiver
	FromRM        From = 1 << RM
	FromAcceptor  From = 1 << Acceptor
	FromLeader    From = 1 << Leader
	FromResource  From = 1 << Resource
	FromClient    From = 1 << Client
	FromTM        From = 1 << TM
	FromRegistrar From = 1 << Registrar
)

// Senders lists the allowed senders of each message, by the receiver's kind and the message type.
// The entry for NoMsg applies to all custom types; see Own.
type Senders [NumRoleKinds][NumMsgTypes]From

// check validates a message independently of the receiver's state. It returns ErrMisrouted if no
// role may send this type to this kind of receiver. It returns ErrMalformed if the sender is wrong,
// if the sender or receiver is not a participant, or if a vote or outcome is missing. The receiver
// must exist, and members are all resource managers of the layout. Rules.CheckMessage validates the
// fields of particular types.
func (s *Senders) check(m *Message, l *Layout, members Set) error {
	senders, isPlaced := s[m.To.Kind][m.Type.Index()], l.NodeOf(m.From) != 0
	switch {
	case senders == 0 || m.Type == NoMsg:
		return misrouted(m)
	case senders&senderOf(m, isPlaced) == 0:
		return Malformed(m, "invalid sender")
	case m.Tx.Seq == 0:
		return Malformed(m, "transaction sequence numbers start at 1")
	case m.Members == 0 || m.Members&^members != 0:
		return Malformed(m, "empty or invalid participant set")
	case m.To.Kind == RM && !m.Members.Has(m.To.ID), m.From.Kind == RM && !m.Members.Has(m.From.ID):
		return Malformed(m, "not a participant")
	case m.From.Kind == Resource && m.From.ID != m.To.ID:
		return Malformed(m, "the database belongs to another resource manager")
	case m.Type == MsgVote && m.Val != Prepared && m.Val != Aborted:
		return Malformed(m, "invalid vote")
	case m.Type == MsgFound && m.Val != Prepared:
		return Malformed(m, "a found transaction must be prepared")
	case m.Type == MsgDone && m.Val != Committed && m.Val != Aborted:
		return Malformed(m, "invalid outcome")
	}
	return nil
}

// senderOf classifies the sender of a message relative to its receiver. isPlaced says whether the
// sender is on a node. It returns 0 if the sender does not exist or is the receiver itself.
func senderOf(m *Message, isPlaced bool) From {
	switch {
	case isPlaced:
		if m.From.Kind != m.To.Kind || m.From.ID != m.To.ID {
			return 1 << m.From.Kind
		} else if m.From.Replica != m.To.Replica {
			return FromPeer
		}
	case m.From.Kind == Client && m.From.ID != 0:
		return FromClient
	}
	return 0
}

// IsOfTx reports whether a record names a valid transaction that its role can take part in.
func (r *Record) IsOfTx(l *Layout) bool {
	return r.Tx.Seq != 0 && r.Members != 0 && r.Members&^FullSet(l.RMs) == 0 &&
		(r.Role.Kind != RM || r.Members.Has(r.Role.ID))
}

func misrouted(m *Message) error { return fmt.Errorf("%v: %w", m, ErrMisrouted) }

// Malformed returns an ErrMalformed for m, with the reason.
func Malformed(m *Message, why string) error {
	return fmt.Errorf("%v: %s: %w", m, why, ErrMalformed)
}

// Contradiction returns an ErrProtocol for a well-formed message that contradicts the receiver's
// state.
func Contradiction(m *Message, why string) error {
	return fmt.Errorf("%v: %s: %w", m, why, ErrProtocol)
}
