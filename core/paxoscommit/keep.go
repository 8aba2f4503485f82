package paxoscommit

import (
	"slices"

	"paxoscommit/core"
)

// ended is what an acceptor with Protocol.Keep knows of transactions that are finished. What it has
// accepted in them stays in acceptor.txs with that of the open ones.
type ended struct {
	open  core.Table[struct{}] // the others
	known core.Finished        // finished, whether they have left something here or not
	count uint32               // the number of the latest one
}

func (e *ended) clear() {
	e.open.Clear()
	e.known.Clear()
	e.count = 0
}

func (e *ended) copyFrom(src *ended) {
	e.open.CopyFrom(&src.open)
	e.known.CopyFrom(&src.known)
	e.count = src.count
}

// next returns the number of one more transaction. After 2^32 of them it begins again at 1.
func (e *ended) next() uint32 {
	e.count = max(e.count+1, 1)
	return e.count
}

// Open returns the transactions that are not finished: see core.Process.
func (a *acceptor) Open() []core.TxID {
	if a.keep == 0 {
		return a.txs.Keys()
	}
	return a.ended.open.Keys()
}

// finish notes that transactions are finished: the one that the message is about, and all of its
// client and epoch up to Low.
func (a *acceptor) finish(m *core.Message, out *core.Output) {
	var buf [8]core.TxID
	list := buf[:0]
	if a.ended.open.Get(m.Tx) != nil {
		list = append(list, m.Tx)
	}
	if m.Low > a.ended.known.Low(m.Tx) {
		for _, tx := range a.ended.open.Keys() {
			if tx != m.Tx && m.Finishes(tx) {
				list = append(list, tx)
			}
		}
		slices.SortFunc(list, core.TxID.Compare)
	}
	a.ended.known.Add(m.Tx)
	a.ended.known.Raise(m.Tx, m.Low)
	for _, tx := range list {
		a.keepTx(tx, a.txs.Get(tx), out)
	}
	a.dropSome(out)
}

// dropSome forgets the oldest finished transactions when there are too many. That looks through
// all, so it waits until there are some more.
func (a *acceptor) dropSome(out *core.Output) {
	if a.txs.Len()-a.ended.open.Len() > a.keep+a.keep/64 {
		a.dropOldest(out)
	}
}

// keepTx keeps what was accepted and promised in a finished transaction. It keeps aborts too,
// because a late vote could otherwise commit one (K06). The record says that it is finished.
// Otherwise an acceptor that restarts would ask the leaders about each transaction that it keeps.
func (a *acceptor) keepTx(tx core.TxID, st *acceptorTx, out *core.Output) {
	if st.isHolding() { // no other process has been told of these votes
		st.held, st.holds = core.Votes{}, entry{}
		a.putFlush(&out.Disarm, tx, st)
	}
	a.putRetry(&out.Disarm, tx)
	a.ended.open.Delete(tx)
	st.finished = a.ended.next()
	a.record(tx, st, out)
}

// dropOldest forgets all finished transactions but the latest.
func (a *acceptor) dropOldest(out *core.Output) {
	var old []core.TxID
	for i := range a.txs.Len() {
		if tx, st := a.txs.At(i); st.finished > 0 && a.ended.count-st.finished >= uint32(a.keep) {
			old = append(old, tx)
		}
	}
	slices.SortFunc(old, core.TxID.Compare)
	members := make([]core.Set, len(old))
	for i, tx := range old {
		members[i] = a.txs.Get(tx).members
		a.txs.Delete(tx)
	}
	// The last of a client comes first, because its mark mostly covers the others.
	for i, tx := range slices.Backward(old) {
		if a.finished.IsStranger(tx) { // it was told the outcome
			out.Write(core.RecordForget, a.id, tx, members[i])
			continue
		}
		if a.finished.Has(tx) {
			continue
		}
		// Without this the acceptor takes the transaction for a new one, in which it can accept anything:
		// K03.
		low := a.lowest(tx)
		a.finished.Add(tx)
		a.finished.Raise(tx, low)
		out.Write(core.RecordForget, a.id, tx, members[i]).Low = low
	}
}

// lowest returns up to where all transactions of tx's client and epoch are finished, and nothing of
// them is here. It looks at so many that a mark that has stayed behind catches up soon.
func (a *acceptor) lowest(tx core.TxID) uint32 {
	low := a.finished.Low(tx)
	for range 4096 {
		tx.Seq = low + 1
		if !a.ended.known.Has(tx) || a.txs.Get(tx) != nil {
			break
		}
		low++
	}
	return low
}

// Open returns the transactions that are not finished. One whose outcome is looked for again is.
func (l *leader) Open() (open []core.TxID) {
	for i := range l.txs.Len() {
		if tx, st := l.txs.At(i); !st.again {
			open = append(open, tx)
		}
	}
	return open
}

// isFinished tells whether a leader has finished the transaction. The acceptor on the same node
// hears what the other leaders finish, and has most of it in its log.
func (l *leader) isFinished(tx core.TxID) bool {
	if !l.keeps || l.finished.Has(tx) {
		return l.finished.Has(tx)
	}
	a := l.neighbour()
	return a != nil && a.ended.known.Has(tx)
}

// neighbour returns the acceptor on the same node, or nil.
func (l *leader) neighbour() *acceptor {
	a, _ := l.process.Part(core.Role{Kind: core.Acceptor, ID: l.id.ID}).(*acceptor)
	return a
}

// lookAround notes what the acceptor on the same node has promised to another leader. Otherwise the
// first ballot after a restart is often rejected, and the next one begins a second later.
func (l *leader) lookAround(tx core.TxID, st *leaderTx) {
	if a := l.neighbour(); a != nil {
		if known := a.txs.Get(tx); known != nil {
			st.seen = max(st.seen, known.mbal)
		}
	}
}

// searchAgain finds out the outcome of a finished transaction once more. It begins a ballot when
// its timer fires, and not at each question.
func (l *leader) searchAgain(m *core.Message, out *core.Output) {
	st := l.add(m)
	st.again, st.done = true, st.takers()
	st.ask(m)
	core.PutTimer(&out.Arm, core.TimerTakeOver, l.id, m.Tx, l.awaitVotes(st))
}

// isHopeless tells whether a search for a finished transaction has begun a ballot that too few
// acceptors have answered. Other servers may have been told the outcome, and have answered instead.
// A database that still holds the transaction asks again. Without this the search never ends: K20.
func (st *leaderTx) isHopeless() bool {
	return st.again && (st.phase == preparing || st.phase == accepting) && st.seen <= st.bal
}

// ask notes that a database holds the transaction, although it may have applied the outcome before.
// Of a finished transaction only such a database is told the outcome. Another one may have gone
// back in time too, and hold nothing. If it were told to commit, it would seem to have lost its
// part.
func (st *leaderTx) ask(m *core.Message) {
	switch {
	case m.From.Kind == core.RM && m.Val == core.Prepared:
		st.done = st.done.Without(m.From.ID)
	case m.From.Kind == core.Client && st.guessed && st.again && m.Members != st.asked:
		st.asked = 0 // one of the questions may be right: see isMistyped
	}
}

// handleDropped takes the message of an acceptor that it has dropped a transaction. It counts as
// dead from then on: "dropped" is neither a vote nor a free instance (K07). While the others are a
// majority, they still know the outcome (K08). After that no process does, and the leader tells the
// members so.
func (l *leader) handleDropped(st *leaderTx, m *core.Message, out *core.Output) {
	st.dropped = st.dropped.With(m.From.ID)
	if st.phase >= decided || l.layout.Acceptors-st.dropped.Len() >= l.layout.Majority() {
		l.drop(core.DropStale, m.Tx, out)
		return
	}
	l.giveUp(m.Tx, st, out)
}

// giveUp ends the search for an outcome, and tells the members so.
func (l *leader) giveUp(tx core.TxID, st *leaderTx, out *core.Output) {
	for s := st.takers(); s != 0; s &= s - 1 {
		l.send(&out.Gated, core.Role{Kind: core.RM, ID: s.First()}, core.MsgForgotten, tx, st.members)
	}
	l.finish(tx, st, out)
}

// mayBeHeld tells whether the database may hold the transaction prepared.
func (st *rmTx) mayBeHeld() bool {
	return !st.done && (st.vote == core.Prepared || st.outcome != core.NoValue)
}

// askOutcome asks every leader what became of a transaction. Where acceptors keep what is finished
// it also says the vote: if that is prepared, no leader may answer that it has forgotten. Without a
// vote, such as when it only wants to join, that answer is enough.
func (r *rm) askOutcome(tx core.TxID, st *rmTx, out *core.Output) {
	first := len(out.Gated)
	r.askLeaders(tx, st.members, out)
	for i := first; r.keeps && i < len(out.Gated); i++ {
		out.Gated[i].Val = st.vote
	}
}

// isHeldAgain tells whether the database says that it holds a finished transaction. It has gone
// back in time, so its resource manager begins anew.
func (r *rm) isHeldAgain(m *core.Message) bool {
	return r.keeps && m.From.Kind == core.Resource && m.Val == core.Prepared
}

// forgetMost is handleForget where acceptors keep what is finished. "Forgotten" is no outcome. So
// the database is told nothing (K01), and what it may hold stays here too. Otherwise each
// transaction that is finished later would end the search for its outcome (K09). It stays until the
// outcome is applied, or a leader says that no process knows it any more. If the database still
// holds it then, it says so again.
func (r *rm) forgetMost(m *core.Message, out *core.Output) {
	isLost := m.Type == core.MsgForgotten && m.From.Kind == core.Leader
	var buf [8]core.TxID
	candidates := r.finishCandidates(buf[:0], m)
	over := candidates[:0]
	r.holdsFinished = false
	for _, tx := range candidates {
		st := r.txs.Get(tx)
		if m.Finishes(tx) && !st.mayBeHeld() || tx == m.Tx && isLost && st.outcome == core.NoValue {
			over = append(over, tx)
		} else {
			r.holdsFinished = true
		}
	}
	for _, tx := range over {
		core.PutTimer(&out.Disarm, core.TimerRetry, r.id, tx, core.Await{})
		r.learners.Delete(tx)
		r.txs.Delete(tx)
	}
	r.finished.Add(m.Tx)
	r.finished.Raise(m.Tx, m.Low)
}

// finishCandidates appends, in order, the transactions in r.txs that are finished once m is
// applied. Usually these are m.Tx and the few by which the low-water mark rises, so the work does
// not grow with the number of open transactions. It does while a database holds a finished one.
func (r *rm) finishCandidates(list []core.TxID, m *core.Message) []core.TxID {
	low := r.finished.Low(m.Tx)
	if r.holdsFinished || uint64(m.Low) > uint64(low)+uint64(r.txs.Len()) {
		for _, tx := range r.txs.Keys() {
			if m.Finishes(tx) || r.finished.Has(tx) {
				list = append(list, tx)
			}
		}
		slices.SortFunc(list, core.TxID.Compare)
		return list
	}
	tx := m.Tx
	for tx.Seq = low; tx.Seq < m.Low; {
		if tx.Seq++; r.txs.Get(tx) != nil {
			list = append(list, tx)
		}
	}
	if m.Tx.Seq > m.Low && r.txs.Get(m.Tx) != nil {
		list = append(list, m.Tx)
	}
	return list
}
