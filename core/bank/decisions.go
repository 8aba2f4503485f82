package bank

import "paxoscommit/core"

// rows holds a database's decision records, by transaction. A garbage-collected record is NoValue.
type rows = core.Table[core.Value]

// handleDecision executes a MsgDecide or a MsgBar.
func (b *Bank) handleDecision(
	m *core.Message, w *Work, answer core.Message,
) (did Effect, _ core.Message) {
	answer.Type, answer.Val = core.MsgDecided, core.Aborted
	row := b.rows.Get(m.Tx)
	switch {
	case row != nil && *row == core.NoValue: // a delayed commit fails too: its ID range is gone
		answer.Type = core.MsgRowGone
	case row != nil: // a delayed commit violates the primary key
		answer.Val = *row
	case m.Type == core.MsgBar: // the lookup fences a delayed commit; mutant B02 skips the fence
		*b.rows.Put(m.Tx), did = core.Aborted, Barred
	case w == nil: // an earlier incarnation may have done the work
		answer.Val = core.NoValue
	default:
		return b.decide(m, *w, answer)
	}
	if m.Type == core.MsgDecide { // it was rolled back, and its session is closed
		b.over.Add(m.Tx)
	}
	return did, answer
}

// decide commits a transaction together with its decision record. If the session is closed there is
// no response, and the resource manager must look the decision up.
func (b *Bank) decide(m *core.Message, w Work, answer core.Message) (did Effect, _ core.Message) {
	switch answer.Val = b.Prepare(m, w); answer.Val {
	case core.Prepared: // a transaction that can prepare can also commit
		b.Finish(m.Tx, core.Committed)
		b.standby.catchUp() // the standby has the record too
		*b.rows.Put(m.Tx), answer.Val, did = core.Committed, core.Committed, Decided
	case core.Aborted:
		did = Refused
	default: // the session is closed
	}
	return did, answer
}

// HasRow reports whether this bank has, or once had, a decision record for a transaction.
func (b *Bank) HasRow(tx core.TxID) bool { return b.rows.Get(tx) != nil }

// Drop garbage-collects the decision record of a transaction, unless some database still has a
// prepared branch of it. Mutant B01 drops the record regardless.
func (b *Bank) Drop(tx core.TxID, prepared core.Set) {
	if row := b.rows.Get(tx); row != nil && prepared == 0 {
		*row = core.NoValue
	}
}

func (b *Bank) appendRows(dst []byte) []byte {
	var buf [8]int32
	for _, i := range b.rows.Sorted(buf[:0]) {
		tx, v := b.rows.At(int(i))
		dst = append(tx.AppendKey(dst), byte(*v))
	}
	return dst
}
