package xid

import (
	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// In last-resource mode a transaction ID is the five bits 00001, then 43 random bits that name the
// ID range, then a 16-bit sequence number. IDs of Paxos Commit mode begin with five zero bits or,
// in a legacy range that one server allocated alone, with that server's number in four bits.
const (
	LastResourceBit = 1 << 59
	SeqBits         = 16
	MaxSeq          = 1<<SeqBits - 1
)

// IsLastResource reports whether the transaction commits in last-resource mode.
func IsLastResource(tx core.TxID) bool { return tx.Word()/LastResourceBit == 1 }

// RecordKey returns the primary key of a transaction's decision record.
func RecordKey(tx core.TxID) (rangeID, seq int64) {
	return int64(tx.Word() >> SeqBits), int64(tx.Word() & MaxSeq)
}

// FromRecordKey is the inverse of RecordKey.
func FromRecordKey(rangeID, seq int64) core.TxID {
	return link.TxOf(uint64(rangeID<<SeqBits | seq))
}
