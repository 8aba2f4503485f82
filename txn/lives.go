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

// Suppose that server 3 has lost its disk, and an empty folder takes its place. It cannot know what
// was promised before, so it takes part only in transactions of sources that are younger. A service
// that hears of this takes a new source for its next transactions. So the new server helps within
// seconds, and nothing has to be restarted.

// A life is the time in which this service uses one source of ids. Each life has its own
// connections to the servers, so a server can tell from them which sources are still in use.
type life struct {
	source uint32 // 0 until a server has named one
	peers  []link.Peer
	silent core.Set // servers that take no part in its transactions
	// lost tells when the connection to each server broke, or when that would have been noticed if
	// there was none yet. It is zero while there is one.
	lost []time.Time
	open int // transactions that have an id and do not commit yet
	end  context.CancelFunc

	outlived int // for so many seconds most servers have been silent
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

// name notes the source of a life. The server that has named it knows that most servers take part.
func (l *life) name(source uint32) {
	l.source = source
	for i := range l.lost {
		l.lost[i] = time.Now().Add(notice)
	}
}

// isOutlived tells whether most servers were replaced since the life began. Nothing of it can be
// decided any more.
func (l *life) isOutlived(majority int) bool { return len(l.peers)-l.silent.Len() < majority }

var errFewReached = errors.New("no majority of the servers can be reached")

// whyLeft returns why a transaction of this life could not be decided. It is errFewReached if it
// helps to wait. In an old life it does not: the server that is missing may be lost, and the one
// that replaces it waits for the end of that life.
func (l *life) whyLeft(majority int, isOld bool) error {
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

// connection is the latest one to a server.
type connection struct{ peer atomic.Pointer[link.Peer] }

func (c *connection) Up() bool { return c.peer.Load().Up() }

func (c *connection) Put(m *core.Message, canWait bool) { c.peer.Load().Put(m, canWait) }

// lifeOf returns the life with a source. For one of another service it is that of new transactions.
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

// dial connects a life to all servers, until it ends.
func (c *served) dial(ctx context.Context, l *life) {
	ctx, l.end = context.WithCancel(ctx)
	for i := range l.peers {
		c.running.Go(func() { c.connect(ctx, l, i) })
	}
}

// use has new transactions begin in a life.
func (c *served) use(l *life) {
	c.life, c.seq, c.unused = l, 0, nil
	for i := range l.peers {
		c.peers[i].peer.Store(&l.peers[i])
	}
}

// follow looks every second whether a server was replaced, and ends old lives.
func (c *served) follow(ctx context.Context) {
	for second := 1; ; second++ {
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		c.lives = slices.DeleteFunc(c.lives, c.ends)
		l, silent, wasReplaced := c.life, c.life.silent, len(c.gone) > 0
		c.mu.Unlock()
		pause := 10
		if !l.isConnected() { // that server may be lost, and a new one may want to take its place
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

// lookForServers tells the servers what the databases hold, if they want to know that before
// another one is replaced.
func (c *served) lookForServers(ctx context.Context) {
	for i := range c.peers {
		if c.peers[i].Up() {
			_ = c.dialer(i+1).Look(ctx, c.config.Cluster, len(c.peers), func() map[uint8][]string {
				return c.held(ctx)
			}) // or it asks again
		}
	}
}

// renew begins another life, in which a server takes part that was replaced. The old one ends with
// its last transaction.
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

// ends ends an old life that has no transactions any more.
func (c *served) ends(l *life) bool {
	if l == c.life {
		return false
	}
	if l.isOutlived(c.layout.Majority()) {
		if l.outlived++; l.outlived > 10 { // a new server may have heard meanwhile what has ended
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

// giveUp forgets the transactions of an old life whose outcome no majority of the servers can tell.
// Without this no other server could be replaced before this service is restarted. What a database
// still holds stays prepared.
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

// newSource asks a server for a source. One that was replaced knows no other than those in which it
// takes part.
func (c *served) newSource(ctx context.Context, number uint8) (uint32, error) {
	h := c.hello()
	h.Source, h.Reaches = 0, 0 // so it is told nothing on this connection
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
	}
}

// held returns what the databases hold prepared: one transaction of each source. It has no entry
// for a database that does not answer. Servers want this before a second one is replaced.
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
		err = c.register(ctx, rm) // it may be another one by now
	}
	if err != nil {
		return nil, err
	}
	names, err := c.databases[rm].prepared(ctx, c.prefix(rm), 0)
	seen := map[uint32]bool{}
	for _, name := range names {
		if p, members, ok := c.parseName(name); ok && !seen[link.Source(p.tx)] {
			seen[link.Source(p.tx)] = true
			ids = append(ids, link.ID(p.tx, members))
		}
	}
	return ids, err
}
