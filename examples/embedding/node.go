package main

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// No duration affects safety. A takeover that comes too early aborts a transaction needlessly.
const (
	flushAfter    = 2 * time.Millisecond   // an acceptor waits so long for the other votes
	retryAfter    = 10 * time.Millisecond  // a few round trips
	takeOverAfter = 100 * time.Millisecond // several retries, and longer than a prepare takes
	scanEvery     = 200 * time.Millisecond // the recovery scan of the database
	queryLasts    = time.Second            // a client that still waits has asked again by then
	tick          = time.Millisecond       // the resolution of timers, and the interval of fsync
)

// node is the event loop around one state machine. Only run touches its fields, except for db.
type node struct {
	id      core.NodeID
	layout  *core.Layout
	net     *network
	log     storage
	db      *database // nil on a server
	crashes chan struct{}

	// A crash loses these.
	driver  driver.Node
	out     driver.Output
	timers  map[core.Timer]time.Time
	answers []core.Message      // of the database, still to be stepped
	waiting map[core.TxID]query // clients that have asked a leader here for an outcome
	scanAt  time.Time
}

// query is a client's outcome query. It expires, because it may never be answered.
type query struct {
	client  core.Role
	expires time.Time
}

func newNode(l *core.Layout, id core.NodeID, net *network) *node {
	n := &node{id: id, layout: l, net: net, crashes: make(chan struct{}, 1)}
	n.driver.Machine = protocol.New()
	if id > servers {
		n.db = newDatabase(uint8(id - servers))
	}
	return n
}

// crash makes the node lose its memory and its unsynced entries, and restart.
func (n *node) crash() {
	select {
	case n.crashes <- struct{}{}:
	default:
	}
}

// run handles one input at a time until ctx ends. An error means a corrupt log or a faulty peer.
func (n *node) run(ctx context.Context) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	err := n.start()
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case bytes := <-n.net.inboxes[n.id]:
			err = n.receive(bytes)
		case now := <-ticker.C:
			err = n.tick(now)
		case <-n.crashes:
			n.log.crash()
			err = n.start()
		}
		for err == nil && len(n.answers) > 0 {
			m := n.answers[0]
			n.answers = n.answers[1:]
			err = n.step(&core.Input{Type: core.InputMessage, Msg: m})
		}
	}
	return err
}

// start compacts the log and replays it. The first start is the same, with an empty log.
func (n *node) start() error {
	n.timers, n.waiting = map[core.Timer]time.Time{}, map[core.TxID]query{}
	n.answers, n.scanAt = nil, time.Now()
	take, give := n.driver.Compact()
	for _, entry := range n.log.entries {
		if err := take(entry); err != nil {
			return err
		}
	}
	var compacted storage
	give(compacted.append)
	compacted.sync()
	n.log = compacted // on a disk: an atomic rename

	n.driver.Reset(n.layout, n.id)
	replay := n.driver.Replay()
	for _, entry := range n.log.entries {
		if err := replay(entry); err != nil {
			return err
		}
	}
	n.driver.Start(&n.out)
	n.out.Log(n.log.append)
	n.sync()
	err := n.driver.Restart(&n.out)
	n.carryOut()
	return err
}

func (n *node) receive(bytes []byte) error {
	m, _, err := driver.ParseMessage(bytes)
	if err != nil {
		return err
	}
	if m.Type == core.MsgQuery && m.From.Kind == core.Client {
		n.waiting[m.Tx] = query{m.From, time.Now().Add(queryLasts)}
	}
	return n.step(&core.Input{Type: core.InputMessage, Msg: m})
}

// tick fires the timers that are due, scans the database, and syncs all new entries at once.
func (n *node) tick(now time.Time) (err error) {
	for t, due := range n.timers {
		if !now.Before(due) {
			delete(n.timers, t)
			err = errors.Join(err, n.step(&core.Input{Type: core.InputTimer, Timer: t}))
		}
	}
	if n.db != nil && !now.Before(n.scanAt) {
		n.answers, n.scanAt = append(n.answers, n.db.scan()...), now.Add(scanEvery)
	}
	maps.DeleteFunc(n.waiting, func(_ core.TxID, q query) bool { return now.After(q.expires) })
	n.sync()
	return err
}

func (n *node) step(in *core.Input) error {
	err := n.driver.Step(in, &n.out)
	n.carryOut()
	return err
}

// sync makes the log durable, and sends the messages that have waited for it.
func (n *node) sync() {
	n.log.sync()
	n.driver.Synced(n.log.durable, &n.out)
	n.carryOut()
}

// carryOut executes the driver's last output. It ignores Gated: the driver holds those messages,
// and returns them in Send once the log is durable.
func (n *node) carryOut() {
	n.out.Log(n.log.append)
	for i := range n.out.Send {
		n.send(&n.out.Send[i])
	}
	for _, t := range n.out.Disarm {
		delete(n.timers, keyOf(t))
	}
	for _, t := range n.out.Arm {
		n.timers[keyOf(t)] = time.Now().Add(durationOf(t.Kind))
	}
	// A leader that has looked up a finished transaction reports the outcome only here.
	for _, d := range n.out.Decided {
		if q, ok := n.waiting[d.Tx]; ok {
			n.send(&core.Message{
				Type: core.OutcomeMsg(d.Val), From: d.Role, To: q.client, Tx: d.Tx, Members: d.Members,
			})
		}
	}
}

func (n *node) send(m *core.Message) {
	switch m.To.Kind {
	case core.Resource:
		n.answers = append(n.answers, n.db.handle(m)...)
	case core.Client:
		delete(n.waiting, m.Tx)
		n.net.send(m)
	default:
		n.net.send(m)
	}
}

// keyOf returns what identifies a timer: its role, kind and transaction.
func keyOf(t core.Timer) core.Timer { return core.Timer{Role: t.Role, Kind: t.Kind, Tx: t.Tx} }

// durationOf adds jitter, so that two leaders do not preempt each other forever.
func durationOf(k core.TimerKind) time.Duration {
	d := retryAfter
	switch k {
	case core.TimerFlush:
		d = flushAfter
	case core.TimerTakeOver:
		d = takeOverAfter
	default:
	}
	return d + rand.N(d)
}
