package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/harness"
	"paxoscommit/internal/wire"
	"paxoscommit/internal/wire/work"
	"paxoscommit/node/demo"
	"paxoscommit/node/internal/wal"
)

const (
	accounts = 24 // few enough for contention; without faults each client has its own
	opening  = 100
	// each is the number of transactions per client and round.
	each = 100
	// measured is the total number of transactions in a round without faults.
	measured = 4000
	// tick is how often a round decides whether to inject a fault.
	tick = 50 * time.Millisecond
)

// node is one process of the system.
type node struct {
	id        core.NodeID
	name      string
	dir       string
	child     *child
	up        bool
	killed    bool // by the round
	restarts  int
	tail      wal.Tail
	following sync.Mutex           // while tail is read
	banks     map[uint8]*bank.Bank // rebuilt from its log
}

// round is one cluster from its start to its verdict. One goroutine owns all state, and others send
// it events. The monitor sees the events in order, but later. Without faults it runs only after the
// clients have finished, so that it does not lower the measured throughput.
type round struct {
	config        *Config
	rng           *rand.Rand
	world         harness.Config
	nodes         []*node
	clients       []*client
	monitor       checker.Monitor
	events        chan func()
	step          int
	pendingChecks []func()
	heardAt       int          // the step at the last tick
	ready         int          // answers to init
	began         time.Time    // when every node had answered
	far           core.NodeSet // behind the partition
	healing       bool
	stopping      bool
	report        *Report // of all rounds
	failed        error
}

func newRound(c *Config, rng *rand.Rand, dir string, report *Report) (*round, error) {
	layout, err := core.LayoutFor(c.Protocol, c.Sizes, c.Options)
	if err != nil {
		return nil, err
	}
	r := &round{config: c, rng: rng, events: make(chan func(), 1<<16), report: report}
	r.world = harness.Config{
		Protocol: c.Protocol, Layout: *layout, Timing: harness.Asynchronous,
		Accounts: max(accounts, layout.RMs), Opening: opening,
	}
	if !c.Faults {
		r.world.Accounts = 2 * pairs * c.Clients
	}
	r.drawTxns()
	if err := r.world.Validate(); err != nil {
		return nil, err
	}
	r.monitor.Reset(&r.world.Layout, r.world.Txns, r.world.Accounts, opening)
	r.monitor.Assumptions = core.AssumptionsOf(c.Protocol)
	for i := range layout.Nodes {
		m := &node{
			id: core.NodeID(i + 1), banks: map[uint8]*bank.Bank{},
			name: core.NodeID(i + 1).String(),
		}
		m.dir = filepath.Join(dir, m.name)
		r.nodes = append(r.nodes, m)
	}
	for rm := range uint8(layout.RMs) {
		b := &bank.Bank{}
		b.Reset(rm+1, layout.RMs, opening)
		n := layout.NodeOf(core.Role{Kind: core.Resource, ID: rm + 1})
		r.nodes[n-1].banks[rm+1] = b
	}
	return r, nil
}

// run starts every node, and returns the verdict when the round is over.
func (r *round) run(ctx context.Context, progress func()) (checker.Verdict, error) {
	r.report.Rounds++
	defer r.stop()
	for _, m := range r.nodes {
		if err := r.start(m); err != nil {
			return checker.Unknown, err
		}
	}
	begin := time.Now()
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for ticks := 0; ; {
		select {
		case event := <-r.events:
			r.step++
			event()
			if r.failed == nil {
				continue
			}
		case <-ticker.C:
			ticks++
			r.tick()
			if ticks%20 == 0 {
				progress()
			}
		case <-ctx.Done():
			if !r.healing && !r.began.IsZero() {
				r.report.Working += time.Since(r.began)
			}
			return checker.Unknown, errStopped
		}
		switch {
		case r.failed != nil:
			return checker.Unknown, r.failed
		case r.monitor.Violation() != nil:
			return checker.Violated, nil
		case r.healing && r.undecided() == "":
			return r.finish()
		case time.Since(begin) > r.config.Round+r.config.Patience:
			r.report.InDoubt++
			r.monitor.Broken(checker.NonBlocking, fmt.Sprintf(
				"liveness violation %v after faults stopped: %s",
				r.config.Patience, r.undecided()))
			return checker.Violated, nil
		}
	}
}

// enqueueCheck queues a call of the monitor, tagged with the current step.
func (r *round) enqueueCheck(f func()) {
	step := r.step
	r.pendingChecks = append(r.pendingChecks, func() {
		r.monitor.Step(step)
		f()
	})
}

// catchUp runs the queued calls of the monitor.
func (r *round) catchUp() {
	for _, f := range r.pendingChecks {
		if r.monitor.Violation() == nil {
			f()
		}
	}
	r.pendingChecks = nil
}

// tick injects random faults, and stops them when the round's time is over.
func (r *round) tick() {
	if r.healing && r.step == r.heardAt {
		// No node has written a line since the last tick, so read the logs. Otherwise a record that no
		// message follows is never seen, and its database seems to hold locks forever.
		for _, m := range r.nodes {
			go r.follow(m, func() {})
		}
	}
	r.heardAt = r.step
	if r.healing || r.config.Faults || r.began.IsZero() {
		r.catchUp()
	}
	switch {
	case r.ready < len(r.nodes):
		return
	case r.began.IsZero():
		r.began = time.Now()
	case !r.healing && (time.Since(r.began) > r.config.Round || r.exhausted()):
		r.healing, r.far = true, core.NodeSet{}
		r.report.Working += time.Since(r.began)
	}
	for _, c := range r.clients {
		r.advance(c)
	}
	for _, m := range r.nodes {
		if !m.up && m.child == nil && (r.healing || r.rng.IntN(6) == 0) {
			r.failed = errors.Join(r.failed, r.start(m))
		}
	}
	if r.healing || !r.config.Faults {
		return
	}
	if r.rng.IntN(8) == 0 {
		r.kill(r.nodes[r.rng.IntN(len(r.nodes))])
	}
	switch {
	case !r.far.Empty() && r.rng.IntN(10) == 0:
		r.far = core.NodeSet{}
	case r.far.Empty() && r.rng.IntN(30) == 0:
		r.report.Partitions++
		r.enqueueCheck(r.monitor.Partitioned)
		for _, m := range r.nodes {
			if r.rng.IntN(3) == 0 {
				r.far.Add(m.id)
			}
		}
	}
}

// start starts a node, and sends it its init.
func (r *round) start(m *node) error {
	command := append(slices.Clone(r.config.Command), "--data", m.dir)
	if r.config.Faults {
		command = append(command, "--log-size", "1000") // so that it is compacted often
	}
	var self *child
	c, err := r.config.launch.start(command, "", r.config.Stderr,
		func(lines [][]byte) { r.follow(m, func() { r.handleOutput(m, lines) }) },
		func(err error) { r.follow(m, func() { r.exited(m, self, err) }) })
	if err != nil {
		return err
	}
	self = c
	m.child, m.up = c, true
	if m.restarts++; m.restarts > 1 {
		r.enqueueCheck(func() { r.monitor.Restarted(m.id) })
	}
	line, err := r.initLine(m)
	if err != nil {
		return err
	}
	c.send(line)
	return nil
}

func (r *round) initLine(m *node) ([]byte, error) {
	l := &r.world.Layout
	var names []string
	for _, other := range r.nodes {
		names = append(names, other.name)
	}
	return wire.Encode("cl1", m.name, struct {
		Type    string      `json:"type"`
		MsgID   int         `json:"msg_id"`
		NodeID  string      `json:"node_id"`
		NodeIDs []string    `json:"node_ids"`
		System  demo.System `json:"system"`
	}{"init", 1, m.name, names, demo.System{
		Protocol: r.config.Protocol.Name(), Options: r.config.Options, RMs: l.RMs,
		Acceptors: l.Acceptors, Leaders: l.Leaders, TMs: l.TMs, Registrars: l.Registrars,
		Accounts: r.world.Accounts, Opening: opening,
	}}, false)
}

// kill kills a node with SIGKILL. Its earlier output still arrives.
func (r *round) kill(m *node) {
	if m.up {
		m.up, m.killed = false, true
		m.child.kill()
	}
}

// exited handles the exit of a process, after all its output.
func (r *round) exited(m *node, c *child, err error) {
	if m.child != c || r.stopping {
		return
	}
	if !m.killed {
		r.enqueueCheck(func() {
			r.monitor.Broken(checker.Contract, fmt.Sprintf("%s exited unexpectedly: %v", m.name, err))
		})
		return
	}
	r.report.Kills++
	m.child, m.up, m.killed = nil, false, false
	r.enqueueCheck(func() { r.monitor.Crashed(m.id, false) })
}

// handleOutput handles lines that a node wrote.
func (r *round) handleOutput(m *node, lines [][]byte) {
	for _, text := range lines {
		r.enqueueCheck(func() { r.line(m, text) })
		// The nodes write src and dest first, and their names need no escapes.
		_, rest, _ := bytes.Cut(text, []byte(`"dest":"`))
		dest, _, _ := bytes.Cut(rest, []byte(`"`))
		r.carry(m.name, string(dest), text)
	}
}

// line passes a node's output line to the monitor.
func (r *round) line(m *node, text []byte) {
	l, h, err := wire.Parse(text)
	var e work.Message
	switch {
	case text == nil:
		err = wire.ErrTooLong
	case err != nil || h.Type == "init_ok": // there is no message to parse
	case !wire.IsCore(h.Type):
		err = errors.New("not a message of package core")
	default:
		e, err = work.Parse(l.Body)
	}
	switch {
	case err != nil:
		r.monitor.Broken(checker.Contract, fmt.Sprintf("%s wrote %.200q: %v", m.name, text, err))
	case h.Type != "init_ok":
		r.monitor.Sent(&e.Msg)
	}
}

// stop kills every node.
func (r *round) stop() {
	r.stopping = true
	for _, m := range r.nodes {
		if m.child != nil {
			m.child.kill()
		}
	}
	for _, m := range r.nodes {
		for m.child != nil {
			select {
			case <-m.child.gone:
				m.child = nil
			case <-r.events:
			}
		}
		m.following.Lock()
		m.tail.Close() //nolint:errcheck // it was only read
		m.following.Unlock()
	}
}

// undecided describes what the round is still waiting for, or returns "".
func (r *round) undecided() string {
	if r.ready < len(r.nodes) {
		return "not every node has answered its init"
	}
	for _, m := range r.nodes {
		if !m.up {
			return m.name + " is down"
		}
		for rm, b := range m.banks {
			if tx := lastHeld(b); tx != (core.TxID{}) {
				return fmt.Sprintf("rm%d holds the locks of %v", rm, tx)
			}
		}
	}
	for _, c := range r.clients {
		if c.waiting {
			return fmt.Sprintf("%v has no response for %v", c.role, r.world.Txns[c.txn].ID)
		}
	}
	return ""
}

// lastHeld returns the last transaction that is prepared in a bank and waits for its outcome.
func lastHeld(b *bank.Bank) (tx core.TxID) {
	b.Found(func(m core.Message) { tx = m.Tx })
	return tx
}
