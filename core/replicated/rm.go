package replicated

import (
	"paxoscommit/core"
)

// rm is one replica of a resource manager. Its group's log holds the vote and the outcome. All
// replicas share one database, which only the leader asks to prepare.
type rm struct {
	replica
	txs core.Table[rmTx]
}

// rmTx is the state of one transaction at a replica of a resource manager. Only the durable part of
// log survives a crash.
type rmTx struct {
	log
	received core.Value // the outcome received from the coordinator
	asked    bool       // the database has been asked for its vote
	done     bool       // the database has applied the outcome
	tm       uint8      // the coordinator's replica last heard from
	client   core.Role  // the client that waits for the outcome here
}

func (p *rm) Reset(l *core.Layout, id core.Role) {
	p.reset(l, id)
	p.txs.Clear()
}

func (p *rm) CopyFrom(src core.Part) {
	s := src.(*rm)
	p.copyFrom(&s.replica)
	p.txs.CopyFrom(&s.txs)
}

func (p *rm) Describe(f core.Fields) core.Fields {
	f = f.Finished(&p.finished)
	return core.EachTx(f, &p.txs, func(f core.Fields, _ core.TxID, st *rmTx) core.Fields {
		return st.log.describe(f).Value("received outcome", st.received).Flag("sent prepare", st.asked).
			Flag("applied", st.done).Replica("last heard from", core.TM, 1, st.tm).
			Role("client", core.Client, st.client.ID)
	})
}

func (p *rm) Message(m *core.Message, out *core.Output) error {
	st := p.txs.Get(m.Tx)
	switch {
	case st == nil && p.finished.Has(m.Tx):
		if m.From.Kind == core.Resource && m.Val == core.Prepared {
			// The prepare was delayed past the abort, so roll it back. Mutant S13 leaks the locks.
			p.send(&out.Gated, p.resource(), core.MsgForget, m.Tx, m.Members)
		} else {
			p.answerForgotten(m, out)
		}
		return nil
	case st != nil && st.members != m.Members:
		return core.Contradiction(m, "participant set changed")
	case m.Type == core.MsgForget, m.Type == core.MsgForgotten:
		p.finish(m, out)
		return nil
	case st == nil && !p.begins(m):
		p.drop(core.DropUnknown, m.Tx, out)
		return nil
	case st == nil:
		st = p.txs.Put(m.Tx)
		st.members, st.tm = m.Members, 1
		if m.From.Kind != core.RM { // handlePeer does it for peers
			p.watchUnlessDone(m.Tx, &st.log, out)
		}
	}
	switch m.Type {
	case core.MsgRequest:
		p.handleRequest(st, m, out)
	case core.MsgPrepare:
		p.handlePrepare(st, m, out)
	case core.MsgVote, core.MsgFound:
		p.handleVote(st, m, out)
	case core.MsgCommit:
		return p.handleOutcome(st, core.Committed, m, out)
	case core.MsgAbort:
		return p.handleOutcome(st, core.Aborted, m, out)
	case core.MsgDone:
		return p.handleDone(st, m, out)
	default:
		before := st.chosen
		if p.handlePeer(&st.log, m, out) {
			p.lead(m.Tx, st, out)
			return nil
		}
		p.onChosen(m.Tx, st, before, out)
	}
	return nil
}

// begins reports whether m starts an unknown transaction at this replica. A vote to abort does not,
// because the database has already forgotten the transaction.
func (p *rm) begins(m *core.Message) bool {
	switch m.Type {
	case core.MsgPhase1b, core.MsgPhase2b, core.MsgRejected, core.MsgDone:
		return false
	case core.MsgVote:
		return m.Val == core.Prepared
	default:
		return true
	}
}

// handleRequest forwards a client's request to the coordinator, or answers it if the outcome is
// known.
func (p *rm) handleRequest(st *rmTx, m *core.Message, out *core.Output) {
	st.client = m.From
	if st.chosen.val != core.NoValue {
		p.answerClient(m.Tx, st, out)
		return
	}
	p.send(&out.Send, coordinator(st.tm), core.MsgRequest, m.Tx, st.members)
	p.armRetry(m.Tx, st, out)
}

// handlePrepare makes the leader ask the database, or repeats the vote that the group has chosen.
// That vote never changes.
func (p *rm) handlePrepare(st *rmTx, m *core.Message, out *core.Output) {
	st.tm = m.From.Replica
	switch {
	case st.done:
		p.sendDone(m.Tx, st, st.tm, out)
	case st.chosen.val != core.NoValue:
		p.drop(core.DropDuplicate, m.Tx, out)
	case st.chosen.vote != core.NoValue:
		p.sendVote(m.Tx, st, st.tm, out)
	case p.leads(&st.log) && st.accepted == entries{} && !st.asked:
		p.askResource(m.Tx, st, out)
	default:
		p.drop(core.DropDuplicate, m.Tx, out)
	}
}

func (p *rm) askResource(tx core.TxID, st *rmTx, out *core.Output) {
	st.asked = true
	p.send(&out.Send, p.resource(), core.MsgPrepare, tx, st.members)
	p.armRetry(tx, st, out)
}

// handleVote proposes the database's vote, which becomes the group's vote once it is chosen. A
// database repeats its vote while the transaction is prepared.
func (p *rm) handleVote(st *rmTx, m *core.Message, out *core.Output) {
	switch {
	case st.chosen.val != core.NoValue && m.Val == core.Prepared:
		p.sendOutcome(m.Tx, st, out)
	case !p.leads(&st.log), st.accepted != entries{}:
		p.drop(core.DropDuplicate, m.Tx, out)
	default:
		p.add(m.Tx, st, entries{vote: m.Val}, out)
	}
}

// handleOutcome handles the coordinator's decision, which the leader proposes. If this replica
// believes that it leads but has no prepared vote for a commit, it has been deposed, and only
// waits.
func (p *rm) handleOutcome(
	st *rmTx, v core.Value, m *core.Message, out *core.Output,
) error {
	known := max(st.received, st.accepted.val)
	switch {
	case known != core.NoValue && known != v:
		return core.Contradiction(m, "conflicts with the known outcome")
	case v == core.Committed && st.chosen.vote == core.Aborted:
		return core.Contradiction(m, "not prepared here")
	}
	st.received, st.tm = v, m.From.Replica
	switch {
	case st.done:
		p.sendDone(m.Tx, st, st.tm, out)
	case st.chosen.val != core.NoValue, p.leads(&st.log) && st.accepted.val == v:
		p.drop(core.DropDuplicate, m.Tx, out)
	case p.leads(&st.log) && fits(st.accepted, v):
		p.add(m.Tx, st, entries{vote: st.accepted.vote, val: v}, out)
	case known == core.NoValue:
		p.watch(m.Tx, &st.log, out)
	default:
		p.drop(core.DropDuplicate, m.Tx, out)
	}
	return nil
}

// fits reports whether outcome v can be added to these entries. A commit requires a prepared vote.
func fits(e entries, v core.Value) bool {
	return e.val == core.NoValue && v != core.NoValue &&
		(v == core.Aborted || e.vote == core.Prepared)
}

// handleDone records that the database has durably applied the outcome.
func (p *rm) handleDone(st *rmTx, m *core.Message, out *core.Output) error {
	switch {
	case st.accepted.val != m.Val:
		return core.Contradiction(m, "the database was not sent this outcome")
	case st.done || st.chosen.val == core.NoValue:
		p.drop(core.DropDuplicate, m.Tx, out)
	default:
		st.done = true
		p.sendDone(m.Tx, st, st.tm, out)
	}
	return nil
}

// takeOver starts a ballot to become the leader.
func (p *rm) takeOver(tx core.TxID, out *core.Output) {
	st := p.txs.Get(tx)
	if st == nil || st.chosen.val != core.NoValue {
		p.drop(core.DropStale, tx, out)
		return
	}
	if p.replica.takeOver(tx, &st.log, out) {
		p.watch(tx, &st.log, out)
		p.armRetry(tx, st, out)
	}
}

// lead runs when this replica becomes the leader. It proposes what phase 1 found, with any outcome
// received meanwhile. If phase 1 found nothing, it asks the database to prepare. A vote that was
// found stays in doubt until the coordinator sends the outcome. Mutant S12 aborts it.
func (p *rm) lead(tx core.TxID, st *rmTx, out *core.Output) {
	p.stopWatching(tx, out)
	e := st.found
	if fits(e, st.received) {
		e.val = st.received
	}
	if e == (entries{}) {
		p.askResource(tx, st, out)
		return
	}
	p.add(tx, st, e, out)
}

// add proposes entries, and proceeds immediately if this replica alone is a quorum.
func (p *rm) add(tx core.TxID, st *rmTx, e entries, out *core.Output) {
	before := st.chosen
	p.propose(tx, &st.log, e, out)
	p.armRetry(tx, st, out)
	p.onChosen(tx, st, before, out)
}

// onChosen acts on newly chosen entries. It sends the vote to the coordinator, and the outcome to
// the database and the client.
func (p *rm) onChosen(tx core.TxID, st *rmTx, before entries, out *core.Output) {
	switch {
	case st.chosen.val != before.val:
		out.Decide(st.chosen.val, p.id, tx, st.members)
		p.sendOutcome(tx, st, out)
		p.answerClient(tx, st, out)
		p.stopWatching(tx, out)
		p.armRetry(tx, st, out)
	case st.chosen.vote != before.vote && st.received == core.NoValue:
		p.sendVote(tx, st, st.tm, out)
		p.armRetry(tx, st, out)
	}
}

// finish forgets a transaction that every participant has durably applied.
func (p *rm) finish(m *core.Message, out *core.Output) {
	p.forget(m.Tx, m.Members, m.Low, out)
	p.send(&out.Gated, p.resource(), core.MsgForget, m.Tx, m.Members).Low = m.Low
	core.Forget(&p.finished, &p.txs, m.Tx, m.Low)
}

// Timer retransmits, or takes over.
func (p *rm) Timer(k core.TimerKind, tx core.TxID, out *core.Output) bool {
	switch k {
	case core.TimerRetry:
		p.retry(tx, out)
	case core.TimerTakeOver:
		p.takeOver(tx, out)
	default:
		return false
	}
	return true
}

// retry retransmits the unanswered messages.
func (p *rm) retry(tx core.TxID, out *core.Output) {
	st := p.txs.Get(tx)
	if st == nil {
		p.drop(core.DropStale, tx, out)
		return
	}
	switch waits := p.retransmit(tx, &st.log, out); {
	case st.done:
		p.toCoordinators(func(tm uint8) { p.sendDone(tx, st, tm, out) })
	case st.chosen.val != core.NoValue:
		p.sendOutcome(tx, st, out)
	case waits: // its own group must respond first
	case p.leads(&st.log) && st.chosen.vote != core.NoValue:
		p.toCoordinators(func(tm uint8) { p.sendVote(tx, st, tm, out) })
	case p.leads(&st.log) && st.asked:
		// The database votes once, and an earlier leader may have received that vote. So p queries the
		// coordinator too. It does not query the coordinator's peers, which would take over while a
		// database is merely slow.
		p.askResource(tx, st, out)
		p.send(&out.Send, coordinator(st.tm), core.MsgRequest, tx, st.members)
	case st.client.Kind != core.NoRole:
		p.toCoordinators(func(tm uint8) {
			p.send(&out.Send, coordinator(tm), core.MsgRequest, tx, st.members)
		})
	default:
		p.drop(core.DropStale, tx, out)
		return
	}
	p.armRetry(tx, st, out)
}

func (p *rm) toCoordinators(send func(tm uint8)) {
	for i := range p.layout.Replicas {
		send(uint8(i + 1))
	}
}

func (p *rm) Restore(rec *core.Record) {
	if rec.Type == core.RecordForget {
		core.Forget(&p.finished, &p.txs, rec.Tx, rec.Low)
		return
	}
	st := p.txs.Put(rec.Tx)
	*st = rmTx{tm: 1}
	p.restoreLog(&st.log, rec)
}

// Restart resumes every open transaction in the log.
func (p *rm) Restart(out *core.Output) {
	for _, i := range p.txs.Sorted(nil) {
		tx, st := p.txs.At(int(i))
		p.restart(&st.log)
		if st.accepted != (entries{}) {
			p.onChosen(tx, st, entries{}, out)
		}
		p.watchUnlessDone(tx, &st.log, out)
		p.armRetry(tx, st, out)
	}
}

func (p *rm) resource() core.Role { return core.Role{Kind: core.Resource, ID: p.id.ID} }

func (p *rm) sendOutcome(tx core.TxID, st *rmTx, out *core.Output) {
	p.send(&out.Gated, p.resource(), core.OutcomeMsg(st.chosen.val), tx, st.members)
}

func (p *rm) sendVote(tx core.TxID, st *rmTx, tm uint8, out *core.Output) {
	p.send(&out.Gated, coordinator(tm), core.MsgVote, tx, st.members).Val = st.chosen.vote
}

func (p *rm) sendDone(tx core.TxID, st *rmTx, tm uint8, out *core.Output) {
	p.send(&out.Gated, coordinator(tm), core.MsgDone, tx, st.members).Val = st.chosen.val
}

// answerClient sends the outcome to the waiting client, if there is one.
func (p *rm) answerClient(tx core.TxID, st *rmTx, out *core.Output) {
	if st.client.Kind == core.NoRole {
		return
	}
	p.send(&out.Gated, st.client, core.OutcomeMsg(st.chosen.val), tx, st.members)
	st.client = core.Role{}
}

// armRetry arms the timer that waits for the role that has to answer next.
func (p *rm) armRetry(tx core.TxID, st *rmTx, out *core.Output) {
	await := core.Await{
		Kind: core.TM, IDs: core.SetOf(1), Replicas: core.FullSet(p.layout.Replicas),
	}
	switch {
	case st.done: // only the coordinator has yet to answer
	case st.chosen.val != core.NoValue, st.asked && st.accepted == entries{}:
		await = core.Await{Kind: core.Resource, IDs: core.SetOf(p.id.ID)}
	case st.accepted != st.chosen || !p.leads(&st.log):
		await = p.awaitGroup()
	}
	p.arm(core.TimerRetry, tx, await, out)
}
