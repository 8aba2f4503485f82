package txn

import (
	"context"
	"errors"
	"fmt"
	"runtime"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// watch sets a finalizer that rolls the transaction back if the service drops the Tx without ending
// it. Otherwise the databases would keep its locks until the process ends, and the pools would lose
// its sessions. In a quiet service the garbage collector can need two minutes to notice. It never
// does if the function of Finally refers to the Tx, because that cycle keeps the finalizer from
// running.
func (t *Tx) watch() {
	var caller [1]uintptr
	runtime.Callers(3, caller[:]) // of Begin
	runtime.SetFinalizer(t, func(t *Tx) {
		if t.over {
			return
		}
		begun, _ := runtime.CallersFrames(caller[:]).Next()
		t.client.log.Error("neither Commit nor Rollback was called: rolls back",
			"tx", link.ID(t.id, t.members), "begun", fmt.Sprintf("%s:%d", begun.File, begun.Line))
		go t.Rollback() // other finalizers must not wait for the databases
	})
}

// tellOthers tells the resource managers that are not members of a transaction that it is finished.
// The servers tell them only when all earlier transactions are finished. Without tellOthers, one
// transaction that stays open would make each resource manager remember a gap for every later
// transaction that it had no part in.
func (c *served) tellOthers(tx core.TxID, members core.Set) {
	for rm := range c.databases {
		if !members.Has(rm) {
			c.step(&core.Input{Type: core.InputMessage, Msg: core.Message{
				Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 1},
				To: core.Role{Kind: core.RM, ID: rm}, Tx: tx, Members: core.SetOf(rm),
			}})
		}
	}
}

// noteForgotten notes that a server has forgotten a transaction. If a database turns out to hold
// that transaction, step calls recall.
func (c *served) noteForgotten(tx core.TxID) {
	if len(c.forgotten) > 10_000 { // no database holds most of them
		clear(c.forgotten)
	}
	if _, ok := c.forgotten[tx]; !ok {
		c.forgotten[tx] = false
	}
}

// recall asks all servers for the outcome of a transaction that a database holds and one server has
// forgotten. Servers older than link.Remembers forget soon, but still answer for what they have
// decided since their start. If no server knows the outcome, the transaction stays prepared,
// because a wrong guess would lose half of it.
func (c *served) recall(found core.Message) {
	if c.forgotten[found.Tx] {
		return
	}
	c.forgotten[found.Tx] = true
	c.running.Go(func() {
		id := link.ID(found.Tx, found.Members)
		ctx, cancel := context.WithTimeout(context.Background(), c.config.AnswerTime)
		defer cancel()
		err := c.outcome(ctx, id, found.Tx, found.Members)
		outcome := found
		outcome.From, outcome.Val = core.Role{Kind: core.Leader, ID: 1}, core.NoValue
		outcome.Type = core.MsgCommit
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.forgotten, found.Tx)
		switch {
		case c.hasEnded():
			return
		case errors.Is(err, ErrAborted):
			outcome.Type = core.MsgAbort
		case err != nil:
			c.log.Error("it stays prepared until a server knows the outcome: read \"What stays "+
				"prepared\" in docs/transactions/quickstart.md", "tx", id, "database", found.To.ID, "err", err)
			return
		}
		for _, m := range []core.Message{found, outcome} {
			c.step(&core.Input{Type: core.InputMessage, Msg: m})
		}
	})
}
