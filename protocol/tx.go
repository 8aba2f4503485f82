package protocol

import (
	"iter"
	"slices"

	"paxoscommit/core"
)

// Tx is one role's handle on one transaction, or on its shared state. Handlers request all their
// effects through it. It is valid until the handler returns.
type Tx struct {
	process *process
	*entry
	step *step // nil in an invariant, which must not write to the machine
}

// ID returns the transaction's ID. It is zero for the shared state.
func (tx *Tx) ID() core.TxID { return tx.id }

// Members returns the participants, as the latest message or record has named them. A core.MsgQuery
// counts only if they were unknown. The shared state has none.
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

// State returns the role's state for this transaction. Use it on another handle.
func (tx *Tx) State() Handler {
	tx.touch()
	return tx.state
}

// Shared returns the handle of the role's shared state. Its messages, timers and records
// belong to no transaction. Shared panics unless RoleConfig.Shared is set.
func (tx *Tx) Shared() *Tx {
	first := tx.process.entries[0]
	if !first.isShared() {
		panic("protocol: " + tx.Self().String() + " has no shared state: set RoleConfig.Shared")
	}
	return &Tx{tx.process, first, tx.step}
}

// Transaction returns the role's handle on any transaction. If the role has no state for it, it
// gets the initial state and the given members. Transaction panics if the ID is zero.
func (tx *Tx) Transaction(id core.TxID, members core.Set) *Tx {
	if id == (core.TxID{}) || tx.step == nil {
		panic("protocol: only a handler can call Transaction, and only with a nonzero ID")
	}
	other := &Tx{tx.process, tx.process.open(id), tx.step}
	other.touch()
	if other.members == 0 {
		other.members = members
	}
	return other
}

// Transactions iterates over all transactions that the role has a state for, in the order of their
// IDs. For example, a newly elected leader can resume each of them.
func (tx *Tx) Transactions() iter.Seq[*Tx] {
	return func(yield func(*Tx) bool) {
		for _, other := range slices.Clone(tx.process.entries) { // the loop body may add one
			if !other.isShared() && !other.forgotten && !yield(&Tx{tx.process, other, tx.step}) {
				return
			}
		}
	}
}

// Forget discards the transaction's state and disarms its timers when the handler returns. A later
// message finds the initial state. Forget logs nothing, so a restart restores the transaction from
// its records, unless OnRecord forgets it again. To forget it permanently, call Finish.
//
// Forget panics for the shared state.
func (tx *Tx) Forget() {
	if tx.isShared() || tx.step == nil {
		panic("protocol: only a handler can forget, and only a transaction")
	}
	tx.touch()
	tx.forgotten = true
}

// Finish forgets the transaction permanently, by logging a core.RecordForget. Compaction drops its
// records, and each later message gets the initial state, which is then forgotten again. The
// machine replays the record without OnRecord.
//
// Finish also declares that no database needs the outcome anymore. The leak check then requires
// every role to forget the transaction.
func (tx *Tx) Finish() { tx.Log(core.Record{Type: core.RecordForget}) }

// Finished reports whether the role has finished the transaction: see Finish.
func (tx *Tx) Finished() bool { return !tx.isShared() && tx.process.finished.Has(tx.id) }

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
