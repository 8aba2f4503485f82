package txn

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// Suppose that server 3 has lost its disk, and an empty folder takes its place. The new server
// cannot know what the old one promised, so it takes part only in transactions of newer sources. A
// service that hears of this takes a new source for its next transactions. So the new server helps
// within seconds, and no service has to be restarted.

// A life is the time in which this service uses one source of ids. Each life has its own
// connections to the servers, so a server can tell from them which sources are still in use.
type life struct {
	source uint32 // 0 until a server has named one
	peers  []link.Peer
	silent core.Set // servers that take no part in its transactions
	// lost tells when the connection to each server broke, and is zero while the connection is up. For
	// a server that was never connected, it is when a broken connection would have been noticed.
	lost []time.Time
	open int // transactions that have an id and have not begun to commit
	end  context.CancelFunc

	// remembered has, in order, the sequence numbers of its transactions that have begun to commit,
	// and that a resource manager has not forgotten.
	remembered []uint32

	outlived int // seconds for which isOutlived has been true
}

// lease is how long a life may still prepare after most of its connections have broken. Suppose
// that server 1 was replaced, a service was cut off before it heard of this, and now server 2 is
// replaced. No transaction of the old life can be decided then, so none may be prepared any more.
//
// Before the other servers accept the new server 2, they wait 10 seconds (server.Config.Quiet), and
// then have services search the databases for transactions of the old life. The service that is cut
// off must have stopped preparing by then. It needs 3 seconds to notice the cut, 4 for the lease,
// and 3 for a last PREPARE, or more if Config.Grace is longer.
const (
	lease  = 4 * time.Second
	notice = 3 * time.Second
)

// name sets the source of a life. All servers count as connected at first, because the server that
// gave out the source knows that a majority takes part.
func (l *life) name(source uint32) {
	l.source = source
	for i := range l.lost {
		l.lost[i] = time.Now().Add(notice)
	}
}

func (l *life) remember(seq uint32) {
	i, _ := slices.BinarySearch(l.remembered, seq)
	l.remembered = slices.Insert(l.remembered, i, seq)
}

func (l *life) forget(seq uint32) {
	if i, ok := slices.BinarySearch(l.remembered, seq); ok {
		l.remembered = slices.Delete(l.remembered, i, i+1)
	}
}

// isOutlived tells whether most servers were replaced since the life began. Then none of its
// transactions can be decided any more.
func (l *life) isOutlived(majority int) bool { return len(l.peers)-l.silent.Len() < majority }

var errFewReached = errors.New("no majority of the servers can be reached")

// whyUndecidable returns why a transaction of this life could not be decided, or nil. It returns
// errFewReached if waiting may help. In an old life waiting does not help, because the missing
// server may be lost, and its replacement waits for that life to end.
func (l *life) whyUndecidable(majority int, isOld bool) error {
	here := 0
	for i, lost := range l.lost {
		if !l.silent.Has(uint8(i+1)) && (lost.IsZero() || time.Since(lost) < lease) {
			here++
		}
	}
	switch {
	case here >= majority:
		return nil
	case isOld || l.isOutlived(majority):
		return errors.New("most servers were replaced since it began, or are away: begin it again")
	}
	return errFewReached
}

// connection leads to a server through the life in which new transactions begin.
type connection struct{ peer atomic.Pointer[link.Peer] }

func (c *connection) Up() bool { return c.peer.Load().Up() }

func (c *connection) Put(m *core.Message, canWait bool) { c.peer.Load().Put(m, canWait) }

// lifeOf returns the life that has this source. For a source of another service it returns the
// current life.
func (c *served) lifeOf(source uint32) *life {
	for _, l := range c.lives {
		if l.source == source {
			return l
		}
	}
	return c.life
}

// begin makes a life, which is not used yet.
func (c *served) begin(source uint32) *life {
	l := &life{peers: make([]link.Peer, len(c.peers)), lost: make([]time.Time, len(c.peers))}
	l.name(source)
	c.lives = append(c.lives, l)
	return l
}

// dial keeps a life connected to all servers until the life ends.
func (c *served) dial(ctx context.Context, l *life) {
	ctx, l.end = context.WithCancel(ctx)
	for i := range l.peers {
		c.running.Go(func() { c.connect(ctx, l, i) })
	}
}

// use makes l the current life, in which new transactions begin.
func (c *served) use(l *life) {
	c.life, c.seq, c.unused = l, 0, nil
	for i := range l.peers {
		c.peers[i].peer.Store(&l.peers[i])
	}
}

// follow checks every second whether a server was replaced, and ends old lives.
func (c *served) follow(ctx context.Context) {
	for second := 1; ; second++ {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		c.lives = slices.DeleteFunc(c.lives, c.endIfIdle)
		l, silent, wasReplaced := c.life, c.life.silent, len(c.gone) > 0
		c.mu.Unlock()
		pause := 10
		if !l.isConnected() { // a missing server may be lost, and its replacement may be waiting
			pause = 2
		}
		if wasReplaced && second%pause == 0 {
			c.lookForServers(ctx)
		}
		if silent == 0 {
			continue
		}
		if err := c.renew(ctx, silent.First()); err != nil && ctx.Err() == nil {
			c.log.Warn("a server that was replaced does not help yet", "number", silent.First(), "err", err)
		}
	}
}

// lookForServers searches the databases for the servers. A server wants to know what they hold
// prepared before it agrees to a second replacement.
func (c *served) lookForServers(ctx context.Context) {
	for i := range c.peers {
		if c.peers[i].Up() {
			_ = c.dialer(i+1).Look(ctx, c.config.Cluster, len(c.peers), func() map[uint8][]string {
				return c.held(ctx)
			}) // after an error the server asks again in the next round
		}
	}
}

// renew begins a new life, in which the replaced server takes part. The old life ends with its last
// transaction.
func (c *served) renew(ctx context.Context, number uint8) error {
	source, err := c.newSource(ctx, number)
	if err != nil {
		return err
	}
	c.mu.Lock()
	next := c.begin(source)
	c.mu.Unlock()
	c.dial(ctx, next)
	for late := time.Now().Add(time.Second); !next.isConnected() && time.Now().Before(late); {
		time.Sleep(10 * time.Millisecond)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.use(next)
	c.log.Info("a server that was replaced helps from now on", "number", number)
	return nil
}

func (l *life) isConnected() bool {
	for i := range l.peers {
		if !l.peers[i].Up() {
			return false
		}
	}
	return true
}

// endIfIdle ends l if it is an old life without transactions, and tells whether it did.
func (c *served) endIfIdle(l *life) bool {
	if l == c.life {
		return false
	}
	if l.isOutlived(c.layout.Majority()) {
		if l.outlived++; l.outlived > 10 { // gives a new server time to learn the outcomes
			c.giveUp(l)
		}
	}
	if l.open > 0 {
		return false
	}
	for tx := range c.txs {
		if link.Source(tx) == l.source {
			return false
		}
	}
	l.end()
	return true
}

// giveUp forgets the transactions of an old life, because no majority of the servers can tell their
// outcome. Otherwise no other server could be replaced until this service is restarted. What a
// database still holds stays prepared.
func (c *served) giveUp(l *life) {
	for tx, t := range c.txs {
		for set := t.known; set != 0 && link.Source(tx) == l.source; set &= set - 1 {
			c.forgetOne(tx, t, core.Message{
				Type: core.MsgForgotten, From: core.Role{Kind: core.Leader, ID: 1},
				To: core.Role{Kind: core.RM, ID: set.First()},
			})
		}
	}
}

// newSource asks a server for a source. A server that was replaced gives out only sources in whose
// transactions it takes part.
func (c *served) newSource(ctx context.Context, number uint8) (uint32, error) {
	h := c.hello()
	h.Source, h.Reaches = 0, 0 // so that the server sends no messages on this connection
	answer, err := c.dialer(int(number)).Exchange(ctx, &h)
	if err == nil && answer.Silent {
		err = errors.New("it is silent about the ids that it gives")
	}
	if err != nil {
		return 0, err
	}
	return answer.Source, nil
}

func (c *served) dialer(number int) *link.Dialer {
	return &link.Dialer{
		Number: number, Address: c.config.Servers[number-1], TLS: c.config.TLS, Net: c.config.dial,
		Moved: &c.moved[number-1],
	}
}

// held returns what the databases hold prepared: one transaction of each source. It has no entry
// for a database that does not answer. Servers need this before a second server is replaced.
func (c *served) held(ctx context.Context) map[uint8][]string {
	all := map[uint8][]string{}
	for _, rm := range c.numbers() {
		ctx, cancel := context.WithTimeout(ctx, c.config.AnswerTime)
		names, err := c.heldBy(ctx, rm)
		if cancel(); err == nil {
			all[rm] = names
		}
	}
	return all
}

func (c *served) heldBy(ctx context.Context, rm uint8) (ids []string, err error) {
	c.mu.Lock()
	err = c.away[rm]
	c.mu.Unlock()
	if err == nil {
		err = c.register(ctx, rm) // the address may lead to another database by now
	}
	if err != nil {
		return nil, err
	}
	names, err := c.databases[rm].prepared(ctx, 0, c.prefix(rm))
	seen := map[uint32]bool{}
	for _, name := range names {
		if p, members, ok := c.parseName(name); ok && !seen[link.Source(p.tx)] {
			seen[link.Source(p.tx)] = true
			ids = append(ids, link.ID(p.tx, members))
		}
	}
	return ids, err
}
