package lastresource

import "paxoscommit/core"

// rm is a resource manager.
type rm struct {
	id  core.Role
	txs core.Table[rmTx]
}

// rmTx is what a resource manager knows about a transaction.
type rmTx struct {
	members core.Set
	client  core.Role  // the client that waits for the outcome here
	votes   core.Set   // at the last resource: the participants that have prepared
	outcome core.Value // NoValue until it is known
}

// Reset makes r the given resource manager, with no transactions.
func (r *rm) Reset(_ *core.Layout, id core.Role) {
	r.id = id
	r.txs.Clear()
}

// CopyFrom makes r a deep copy of src.
func (r *rm) CopyFrom(src core.Part) {
	s := src.(*rm)
	r.id = s.id
	r.txs.CopyFrom(&s.txs)
}

// Describe adds r's state to f.
func (r *rm) Describe(f core.Fields) core.Fields {
	return core.EachTx(f, &r.txs, func(f core.Fields, _ core.TxID, t *rmTx) core.Fields {
		return f.Set("members", t.members).Role("client", core.Client, t.client.ID).
			Set("prepared", t.votes).Value("outcome", t.outcome)
	})
}

// Message handles a message from a client, a database or another resource manager.
func (r *rm) Message(m *core.Message, out *core.Output) error {
	t := r.txs.Get(m.Tx)
	switch {
	case t != nil && t.members != m.Members:
		return core.Contradiction(m, "participant set changed")
	case m.Type == core.MsgDone && (t == nil || t.outcome == core.NoValue):
		out.Drop(core.DropDuplicate, r.id, m.Tx)
		return nil
	case t == nil:
		t = r.txs.Put(m.Tx)
		t.members = m.Members
	}
	if m.From.Kind == core.Client {
		t.client = m.From
	}
	step{r, m.Tx, t, out}.handle(m)
	return nil
}

// Timer starts recovery of a transaction that has timed out.
func (r *rm) Timer(k core.TimerKind, tx core.TxID, out *core.Output) bool {
	if k != core.TimerRetry && k != core.TimerTakeOver {
		return false
	}
	if t := r.txs.Get(tx); t != nil {
		step{r, tx, t, out}.resolve()
	}
	return true
}

// Restore has nothing to do: r writes no records.
func (*rm) Restore(*core.Record) {}

// Restart has nothing to do: the database reports its prepared transactions.
func (*rm) Restart(*core.Output) {}

// step is the context of one input: the resource manager, the transaction and the output.
type step struct {
	*rm
	tx core.TxID
	*rmTx
	out *core.Output
}

func (t step) decides() bool { return t.id == Decider(t.members) }

// others returns the participants that prepare.
func (t step) others() core.Set { return t.members.Without(Decider(t.members).ID) }

func (t step) handle(m *core.Message) {
	switch m.Type {
	case core.MsgRequest:
		t.handleRequest()
	case core.MsgPrepare:
		t.wait(core.TimerTakeOver)
		t.send(core.MsgPrepare, t.database())
	case core.MsgVote:
		t.handleVote(m)
	case core.MsgFound, core.MsgQuery:
		t.resolve()
	case core.MsgDecided:
		t.learn(m.Val)
	case core.MsgCommit:
		t.learn(core.Committed)
	case core.MsgAbort:
		t.learn(core.Aborted)
	case core.MsgRowGone, core.MsgForgotten:
		// An outcome that is no longer retained may have been a commit. Mutant B06 treats it as an abort.
		t.broadcast(core.MsgForgotten)
		t.answerClient(core.MsgForgotten)
		t.end()
	case core.MsgDone:
		t.end()
	default: // the senders have been checked
	}
}

// handleRequest begins the commit, or forwards the request to the last resource.
func (t step) handleRequest() {
	t.wait(core.TimerTakeOver)
	if !t.decides() {
		t.send(core.MsgRequest, Decider(t.members))
		return
	}
	t.broadcast(core.MsgPrepare)
	t.decide()
}

// handleVote handles the database's vote and, at the last resource, those of the other
// participants.
func (t step) handleVote(m *core.Message) {
	t.wait(core.TimerTakeOver)
	switch {
	case t.outcome != core.NoValue: // the vote was late
		t.send(core.OutcomeMsg(t.outcome), m.From)
	case !t.decides(): // a prepared participant waits for the decision; mutant B04 commits
		t.send(core.MsgVote, Decider(t.members)).Val = m.Val
	case m.Val == core.Aborted: // the votes can never be unanimous, so no process can commit
		t.learn(core.Aborted)
	default:
		t.votes = t.votes.With(m.From.ID)
		t.decide()
	}
}

// decide commits once all other participants have prepared, because their votes are final. Mutant
// B03 does not wait for all.
func (t step) decide() {
	if t.others()&^t.votes == 0 {
		t.send(core.MsgDecide, t.database())
	}
}

// resolve handles a timeout or a query. If the outcome is known, it resends it to the database.
// Otherwise it queries the last resource, which writes an abort record unless a decision exists. A
// prepared participant never aborts unilaterally. Mutant B05 lets it abort.
func (t step) resolve() {
	t.wait(core.TimerRetry)
	switch {
	case t.outcome != core.NoValue:
		t.send(core.OutcomeMsg(t.outcome), t.database())
	case t.decides():
		t.send(core.MsgBar, t.database())
	default:
		t.send(core.MsgQuery, Decider(t.members))
	}
}

// learn handles the outcome. The last resource has already applied a commit.
func (t step) learn(v core.Value) {
	if t.outcome == core.NoValue {
		t.outcome = v
		t.out.Decide(v, t.id, t.tx, t.members)
		t.answerClient(core.OutcomeMsg(v))
	}
	t.broadcast(core.OutcomeMsg(v))
	if t.decides() && v == core.Committed {
		t.end()
		return
	}
	t.wait(core.TimerRetry)
	t.send(core.OutcomeMsg(v), t.database())
}

// end forgets the transaction. If it reappears, the resource manager queries again.
func (t step) end() {
	t.timer(&t.out.Disarm, core.TimerRetry)
	t.timer(&t.out.Disarm, core.TimerTakeOver)
	t.txs.Delete(t.tx)
}

func (t step) answerClient(m core.MsgType) {
	if t.client.ID != 0 {
		t.send(m, t.client)
	}
}

// broadcast sends a message to the other participants, if this is the last resource.
func (t step) broadcast(m core.MsgType) {
	for s := t.others(); t.decides() && s != 0; s &= s - 1 {
		t.send(m, core.Role{Kind: core.RM, ID: s.First()})
	}
}

func (t step) database() core.Role { return core.Role{Kind: core.Resource, ID: t.id.ID} }

func (t step) send(m core.MsgType, to core.Role) *core.Message {
	return core.PutMessage(&t.out.Send, m, t.id, to, t.tx, t.members)
}

// wait arms one of the two timers, and disarms the other. TimerTakeOver may abort the transaction,
// so a driver gives it the longer duration.
func (t step) wait(k core.TimerKind) {
	t.timer(&t.out.Arm, k)
	t.timer(&t.out.Disarm, core.TimerRetry+core.TimerTakeOver-k)
}

func (t step) timer(where *[]core.Timer, k core.TimerKind) {
	await := core.Await{Kind: core.RM, IDs: t.members.Without(t.id.ID)}
	core.PutTimer(where, k, t.id, t.tx, await)
}
