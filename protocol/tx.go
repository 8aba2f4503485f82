package protocol

import (
	"iter"

	"paxoscommit/core"
)

// Tx is one role's handle on one transaction. Handlers request all their effects through it. It is
// valid until the handler returns.
type Tx struct {
	process *process
	*entry
	step *step // nil in an invariant, which must not write to the machine
}

// ID returns the transaction's ID. It is zero for the per-process state.
func (tx *Tx) ID() core.TxID { return tx.id }

// Members returns the participants, as the latest message or record has named them. A core.MsgQuery
// counts only if they were unknown. The per-process state has none.
func (tx *Tx) Members() core.Set { return tx.members }

// Self returns the role that handles the input, such as rm2.
func (tx *Tx) Self() core.Role { return tx.process.role }

// Database returns the database behind this resource manager. It panics for any other role.
func (tx *Tx) Database() core.Role {
	if tx.Self().Kind != core.RM {
		panic("protocol: " + tx.Self().String() + " has no database: only a core.RM has one")
	}
	return core.Role{Kind: core.Resource, ID: tx.Self().ID}
}

// Layout returns the number of each role and the enabled options. The caller must not modify it.
func (tx *Tx) Layout() *core.Layout { return tx.process.layout }

// State returns the role's state for this transaction. Use it with Process and Transactions.
func (tx *Tx) State() Handler {
	tx.touch()
	return tx.state
}

// Process returns the handle of the role's per-process state. Its messages, timers and records
// belong to no transaction. Process panics unless Role.PerProcess is set.
func (tx *Tx) Process() *Tx {
	first := tx.process.entries[0]
	if !first.isProcess() {
		panic("protocol: " + tx.Self().String() + " has no per-process state: set Role.PerProcess")
	}
	return &Tx{tx.process, first, tx.step}
}

// Transactions iterates over all transactions that the role has a state for, in the order of their
// IDs. For example, a newly elected leader can resume each of them.
func (tx *Tx) Transactions() iter.Seq[*Tx] {
	return func(yield func(*Tx) bool) {
		for _, other := range tx.process.entries {
			if !other.isProcess() && !other.forgotten && !yield(&Tx{tx.process, other, tx.step}) {
				return
			}
		}
	}
}

// Forget discards the transaction's state and disarms its timers when the handler returns. A later
// message finds the initial state. Forget logs nothing, so a restart restores the transaction from
// its records, unless OnRecord forgets it again. To forget it permanently, see Finished.
//
// Forget panics for the per-process state.
func (tx *Tx) Forget() {
	if tx.isProcess() || tx.step == nil {
		panic("protocol: only a handler can forget, and only a transaction")
	}
	tx.touch()
	tx.forgotten = true
}

// Finished reports whether the role has logged a core.RecordForget that covers the transaction.
// That record forgets it permanently: compaction drops its records, and each later message gets the
// initial state, which is then forgotten again. The machine replays the record without OnRecord.
//
// The record also declares that no database needs the outcome anymore. The leak check then requires
// every role to forget the transaction.
func (tx *Tx) Finished() bool { return !tx.isProcess() && tx.process.finished.Has(tx.id) }

// finish applies a core.RecordForget with the given low-water mark.
func (tx *Tx) finish(low uint32) {
	tx.Forget()
	tx.process.finished.Add(tx.id)
	tx.process.finished.Raise(tx.id, low)
	for other := range tx.Transactions() {
		if other.Finished() {
			other.Forget()
		}
	}
}

// touch notes that the current step may change the state.
func (tx *Tx) touch() {
	if tx.step != nil && !tx.touched {
		tx.touched, tx.step.touched = true, append(tx.step.touched, *tx)
	}
}
