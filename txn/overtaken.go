package txn

import (
	"context"
	"errors"

	"paxoscommit/core"
)

// In Paxos Commit mode the resource managers can hear of one of this client's transactions outside
// of its Commit: before it, if a service has asked for the outcome, and after it, if a recovery
// scan has listed a branch just before it was resolved.

var errAskedEarly = errors.New("its outcome was asked for before Commit, so the servers aborted it")

// requestPrepare asks a resource manager to prepare its branch.
//
// The resource manager ignores that if the servers have begun to decide the transaction. Then the
// branch is never prepared, so no vote for it can be "prepared", and the outcome is an abort
// (mutant overtaken-commit-waits).
func (c *served) requestPrepare(t *Tx, rm uint8) {
	p := branchID{t.id, rm}
	wasBusy := c.busy[p]
	c.step(&core.Input{Type: core.InputMessage, Msg: core.Message{
		Type: core.MsgPrepare, From: core.Role{Kind: core.Client, ID: 1},
		To: core.Role{Kind: core.RM, ID: rm}, Tx: t.id, Members: t.members,
	}})
	if c.busy[p] && !wasBusy {
		return
	}
	t.outcome, t.asked, t.known = core.Aborted, t.asked.Without(rm), t.known.Without(rm)
	if t.why == nil {
		t.why = errAskedEarly
	}
	own := t.branches[rm]
	isOpen := !own.refused
	own.refused = true // so that no job uses its connection
	c.running.Go(func() {
		if isOpen {
			ctx, cancel := context.WithTimeout(context.Background(), c.config.AnswerTime)
			defer cancel()
			_ = own.rollback(ctx) // a session that ends rolls back too
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		t.noteApplied(rm)
	})
}

// forgetOwn applies a server's "forget" for a transaction of this client. A resource manager that
// no Commit waits for must hear it too, or it repeats "done" forever (mutant late-forget-dropped).
func (c *served) forgetOwn(m *core.Message) {
	t := c.txs[m.Tx]
	isAwaited := t != nil && t.known.Has(m.To.ID)
	c.forget(m)
	if !isAwaited {
		c.step(&core.Input{Type: core.InputMessage, Msg: *m})
	}
}
