package txn

import (
	"context"
	"errors"
	"fmt"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// tell has a database do what its resource manager says, and gives the resource manager the answer.
func (c *Client) tell(m core.Message) {
	t, db, p := c.txs[m.Tx], c.databases[m.To.ID], branchID{m.Tx, m.To.ID}
	var own *branchState
	if t != nil {
		own = t.branches[p.rm]
	}
	switch {
	case db == nil || !c.joined || c.away[p.rm] != nil || c.busy[p]:
		return
	case own == nil && m.Type == core.MsgPrepare: // absence is no vote: there is no session to prepare
		return
	case own == nil && c.closed: // Close would wait for what other services can finish
		return
	}
	c.busy[p] = true
	j := &job{t, db, own, m}
	if c.free != nil {
		*c.free, c.free = j, nil
		return
	}
	c.running.Go(func() {
		for j != nil {
			j = c.work(j)
		}
	})
}

// job is what a database has to do; t and own are nil in a transaction of another service.
type job struct {
	t   *Tx
	db  Database
	own *branchState
	m   core.Message
}

// work does a job, and returns the next one if the answer has led to one: to go on costs less than
// to start another goroutine.
func (c *Client) work(j *job) (next *job) {
	t, m := j.t, &j.m
	answer := core.Message{From: m.To, To: m.From, Tx: m.Tx, Members: m.Members}
	err := c.wayOf(m.Tx).do(j.db, j.own, m, &answer)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.busy, branchID{m.Tx, m.To.ID})
	if c.hasEnded() {
		if t != nil {
			t.leave(m.To.ID)
		}
		return nil
	}
	c.free = &next
	c.told(t, m, &answer, err)
	c.free = nil
	if t != nil {
		c.drop(m.Tx, t)
	}
	return next
}

// do has a database prepare, or apply the outcome.
func (c *Client) do(db Database, own *branchState, m, answer *core.Message) (err error) {
	switch m.Type {
	case core.MsgPrepare:
		answer.Type, answer.Val = core.MsgVote, core.Prepared
		if err = c.prepare(own); isRefused(err) {
			answer.Val = core.Aborted
		}
	case core.MsgCommit:
		answer.Type, answer.Val = core.MsgDone, core.Committed
		err = c.finish(db, own, m, true)
	default:
		answer.Type, answer.Val = core.MsgDone, core.Aborted
		err = c.finish(db, own, m, false)
	}
	return err
}

// drop forgets a transaction when its resource managers have forgotten it, and no database is at
// work for it. An aborted one may be forgotten while a database still prepares. Without this the
// session that has prepared is lost, and its rows stay locked.
func (c *Client) drop(tx core.TxID, t *Tx) {
	for s := t.members; s != 0; s &= s - 1 {
		if c.busy[branchID{tx, s.First()}] {
			return
		}
	}
	if t.known == 0 {
		delete(c.txs, tx)
		for s := t.members; s != 0; s &= s - 1 {
			t.leave(s.First()) // what no server knows the outcome of stays prepared
		}
	}
}

// told takes the answer of a database.
func (c *Client) told(t *Tx, m, answer *core.Message, err error) {
	rm := m.To.ID
	if t != nil && (m.Type == core.MsgPrepare || m.Type == core.MsgDecide) {
		t.asked = t.asked.Without(rm)
		if err != nil && t.why == nil {
			t.why = fmt.Errorf("database %d: %w", rm, err)
		}
	}
	switch {
	case isRefused(err):
	case errors.Is(err, errDone):
		c.stats.ByHand++
		c.log.Error("aborted, but not here", "tx", link.ID(m.Tx, m.Members), "database", rm, "err", err)
	case errors.Is(err, errFailover), errors.Is(err, errUndone):
		if errors.Is(err, errUndone) {
			c.stats.ByHand++
		}
		c.log.Error("committed, but not here", "tx", link.ID(m.Tx, m.Members), "database", rm, "err", err)
		if t != nil {
			t.lost = &LostError{link.ID(m.Tx, m.Members), int(rm), err}
		}
	case err != nil:
		c.log.Warn("asks again until it succeeds", "what", m.Type, "tx", link.ID(m.Tx, m.Members),
			"database", rm, "err", err)
		return
	}
	hasApplied := answer.Type == core.MsgDone ||
		answer.Type == core.MsgDecided && answer.Val == core.Committed
	if t != nil && hasApplied && t.open != 0 {
		if t.open = t.open.Without(rm); t.open == 0 {
			close(t.finished)
		}
	}
	if answer.Type != 0 {
		c.step(&core.Input{Type: core.InputMessage, Msg: *answer})
	}
}

// prepare gives up when others may have found what the faster databases have prepared: they do not
// wait for the slow one.
func (c *Client) prepare(own *branchState) error {
	if own.refused {
		return refused(errors.New("given up"))
	}
	patience := min(c.config.AnswerTime, c.config.Grace)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	err := own.prepare(ctx)
	if own.refused = isRefused(err); err != nil && !own.refused && ctx.Err() != nil {
		err = fmt.Errorf("it has not prepared within %v", patience)
	}
	c.stage("prepared")
	return err
}

// finish has a database apply what its resource manager says.
func (c *Client) finish(db Database, own *branchState, m *core.Message, commit bool) error {
	if own != nil && own.refused {
		return nil
	}
	c.stage("finish")
	defer c.stage("finished")
	ctx, cancel := context.WithTimeout(context.Background(), c.config.AnswerTime)
	defer cancel()
	if own != nil {
		return own.finish(ctx, commit)
	}
	return db.finish(ctx, c.name(m.Tx, m.Members, m.To.ID), commit)
}
