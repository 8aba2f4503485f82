package cluster

import (
	"time"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/internal/wire/work"
)

// MaxClients limits the clients.
const MaxClients = 64

const (
	// retryAfter is how long a client waits before it retries.
	retryAfter = 400 * time.Millisecond
	// giveUpAfter is how long a client waits before it moves on, leaving the outcome unknown.
	giveUpAfter = 8 * time.Second
)

// client submits transactions one at a time. Clients beyond core.MaxClients share their IDs with
// others.
type client struct {
	role    core.Role
	next    int // the remaining transactions are next, next+step, ...
	step    int
	end     int
	txn     int // the last one submitted
	waiting bool
	since   time.Time
	asked   time.Time
	asks    int
}

// exhausted reports whether all clients have completed their transactions.
func (r *round) exhausted() bool {
	for _, c := range r.clients {
		if c.waiting || c.next < c.end {
			return false
		}
	}
	return true
}

// drawTxns generates the clients' transactions.
func (r *round) drawTxns() {
	txns := each
	if !r.config.Faults {
		txns = measured / r.config.Clients
	}
	numbers := min(r.config.Clients, core.MaxClients)
	for k := range numbers {
		first := len(r.world.Txns)
		var shared []*client
		for i := k; i < r.config.Clients; i += numbers {
			shared = append(shared, &client{
				role: core.Role{Kind: core.Client, ID: uint8(k + 1)}, next: first + len(shared),
			})
		}
		for i := range txns * len(shared) {
			t := checker.Txn{ID: core.TxID{Origin: uint16(k + 1), Seq: uint32(i + 1)}}
			if r.config.Faults {
				t.Work = r.drawWork()
			} else {
				t.Work = r.ownWork(k+i%len(shared)*numbers, i/len(shared))
			}
			t.Members = r.world.MembersOf(t.Work)
			t.RM = t.Members.First()
			r.world.Txns = append(r.world.Txns, t)
		}
		for _, c := range shared {
			c.step, c.end = len(shared), len(r.world.Txns)
		}
		r.clients = append(r.clients, shared...)
	}
}

// drawWork generates a transfer, or a read of three accounts.
func (r *round) drawWork() bank.Work {
	if r.rng.IntN(5) == 0 {
		a := bank.Account(1 + r.rng.IntN(r.world.Accounts-2))
		return bank.Work{Read: bank.SetOf(a, a+1, a+2)}
	}
	return bank.Work{
		From:   bank.Account(1 + r.rng.IntN(r.world.Accounts)),
		To:     bank.Account(1 + r.rng.IntN(r.world.Accounts)),
		Amount: int64(1 + r.rng.IntN(60)),
	}
}

// pairs is how many pairs of accounts each client has for itself, without faults.
const pairs = 8

// ownWork returns a client's i-th transfer, which conflicts neither with other clients nor with its
// own previous transfer. It cycles through the client's account pairs, alternating direction.
func (r *round) ownWork(client, i int) bank.Work {
	a := bank.Account(client*pairs+i%pairs) * 2
	w := bank.Work{From: a + 1, To: a + 2, Amount: 1}
	if i/pairs%2 == 1 {
		w.From, w.To = w.To, w.From
	}
	return w
}

// advance makes a client begin its next transaction, retry, or give up.
func (r *round) advance(c *client) {
	switch {
	case !c.waiting && c.next < c.end && !r.healing:
		c.txn, c.waiting, c.since, c.asks = c.next, true, time.Now(), 0
		c.next += c.step
		r.report.Begun++
		txn := c.txn
		r.enqueueCheck(func() { r.monitor.Invoked(txn) })
		r.ask(c)
	case c.waiting && time.Since(c.asked) > retryAfter:
		if !r.healing && time.Since(c.since) > giveUpAfter {
			c.waiting = false
			r.report.Open++
			return
		}
		r.ask(c)
	}
}

// ask sends the request to the resource manager. If the protocol has coordinators, each retry also
// queries the next one in turn.
func (r *round) ask(c *client) {
	t := &r.world.Txns[c.txn]
	c.asked = time.Now()
	e := work.Message{
		Msg: core.Message{
			Type: core.MsgRequest, From: c.role, To: core.Role{Kind: core.RM, ID: t.RM}, Tx: t.ID,
			Members: t.Members,
		},
		Work: t.Work,
	}
	r.post(&e)
	if c.asks++; c.asks > 1 && r.world.Layout.Coordinators() > 0 {
		e.Msg.Type, e.Msg.To = core.MsgQuery, r.world.Layout.Coordinator(c.asks)
		r.post(&e)
	}
}

// post sends a message of a client.
func (r *round) post(e *work.Message) {
	dest := r.nodes[r.world.Layout.NodeOf(e.Msg.To)-1].name
	m := e.Msg
	r.enqueueCheck(func() { r.monitor.Sent(&m) })
	r.carry(m.From.String(), dest, work.Encode(m.From.String(), dest, e))
}

// answered handles a response to a client.
func (r *round) answered(m *core.Message) {
	for _, c := range r.clients {
		if c.role != m.To || !c.waiting || r.world.Txns[c.txn].ID != m.Tx {
			continue
		}
		c.waiting = false
		txn, from := c.txn, m.From
		switch m.Type {
		case core.MsgCommit:
			r.report.Committed++
			r.enqueueCheck(func() { r.monitor.Returned(txn, core.Committed) })
		case core.MsgAbort:
			r.report.Aborted++
			r.enqueueCheck(func() { r.monitor.Returned(txn, core.Aborted) })
		case core.MsgForgotten:
			r.report.Open++
			r.enqueueCheck(func() { r.monitor.Forgotten(txn, from) })
		default:
			text := "unexpected message to a client: " + m.String()
			r.enqueueCheck(func() { r.monitor.Broken(checker.Contract, text) })
		}
		r.advance(c)
	}
}
