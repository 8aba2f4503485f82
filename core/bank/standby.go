package bank

import (
	"encoding/binary"

	"paxoscommit/core"
)

// standby models the state that a bank can be restored to: an asynchronous standby or a backup. It
// has every PREPARE, and may be missing the outcomes applied since the last PREPARE.
type standby struct {
	exists bool
	lacks  []applied // oldest first
}

// applied is an applied outcome, with what is needed to undo it.
type applied struct {
	tx      core.TxID
	held    held
	outcome core.Value
}

func (s *standby) copyFrom(src *standby) {
	s.exists, s.lacks = src.exists, append(s.lacks[:0], src.lacks...)
}

// miss records an outcome that the standby may never receive.
func (s *standby) miss(tx core.TxID, st *held, outcome core.Value) {
	if s.exists {
		s.lacks = append(s.lacks, applied{tx, *st, outcome})
	}
}

// catchUp replicates everything to the standby. A PREPARE waits for this replication.
func (s *standby) catchUp() { s.lacks = s.lacks[:0] }

// HasStandby sets whether the bank has a standby, which GoBack needs.
func (b *Bank) HasStandby(yes bool) { b.standby.exists = yes }

// CanGoBack reports whether the bank has applied an outcome that its standby may lack.
func (b *Bank) CanGoBack() bool { return len(b.standby.lacks) > 0 }

// GoBack simulates a failover to a lagging standby. It undoes the newest applied outcome and
// returns it. The transaction is prepared again, and all sessions are closed.
func (b *Bank) GoBack() (tx core.TxID, undone core.Value) {
	lacks := b.standby.lacks
	last := lacks[len(lacks)-1]
	b.standby.lacks = lacks[:len(lacks)-1]
	if w := &last.held.work; last.outcome == core.Committed {
		b.add(w.From, w.Amount)
		b.add(w.To, -w.Amount)
	}
	*b.held.Put(last.tx) = last.held
	b.Disconnect()
	return last.tx, last.outcome
}

// appendKey appends the outcomes that the standby lacks.
func (s *standby) appendKey(dst []byte) []byte {
	if !s.exists { // keys of models without a standby must not change
		return dst
	}
	dst = binary.AppendUvarint(dst, uint64(len(s.lacks)))
	for i := range s.lacks {
		dst = append(s.lacks[i].tx.AppendKey(dst), byte(s.lacks[i].outcome))
	}
	return dst
}
