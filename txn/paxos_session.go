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

// Invariant T14: a client prepares only while it is, or recently was, connected to a majority of
// the servers that can decide the transaction (mutant prepare-without-quorum).
//
// Suppose that server 1 was replaced, a client was partitioned before it learned that, and now
// server 2 is replaced. No transaction of the client's ID range can be decided then. Before the
// servers admit the new server 2, they wait for server.Config.Quiet, 10 seconds by default, and
// then have clients scan the databases for branches of the range. The partitioned client must have
// stopped preparing by then. It needs disconnectDetection to notice the partition, then
// prepareLease, and up to Config.Grace for a last PREPARE, even in a slow database: see
// whileQuorum. That bounds only how long the client waits: a PREPARE that takes effect later leaves
// a branch for an operator.
const (
	disconnectDetection = 3 * time.Second
	prepareLease        = 4 * time.Second
)

var errNoQuorum = errors.New("no quorum: a majority of the servers is unreachable")

// clusterSession is a client's use of one ID range in Paxos Commit mode. It has its own connection
// to each server, which is how servers learn that the range is still active. The client opens a new
// session after a server is replaced, because the replacement abstains for all older ranges,
// and before its range runs out. dispatcher.mu guards it.
type clusterSession struct {
	idRange    uint32 // 0 until a server has allocated one
	peers      []link.Peer
	abstaining core.Set // servers that do not vote on its transactions
	close      context.CancelFunc

	// disconnected is when the connection to each server broke, and zero while it is up. For a server
	// that was never connected, it is when a broken connection would have been detected.
	disconnected []time.Time

	active int // transactions that have an ID and have not begun to commit
	// remembered lists, in order, the sequence numbers of the session's transactions that have
	// begun to commit and that some participant's state machine still tracks.
	remembered []uint32

	ticksBelowQuorum int
}

// setRange sets the session's ID range. All servers count as connected at first, because the server
// that allocated the range knows that a majority of the servers vote in that range.
func (s *clusterSession) setRange(idRange uint32) {
	s.idRange = idRange
	for i := range s.disconnected {
		s.disconnected[i] = time.Now().Add(disconnectDetection)
	}
}

func (s *clusterSession) remember(seq uint32) {
	i, _ := slices.BinarySearch(s.remembered, seq)
	s.remembered = slices.Insert(s.remembered, i, seq)
}

func (s *clusterSession) forget(seq uint32) {
	if i, ok := slices.BinarySearch(s.remembered, seq); ok {
		s.remembered = slices.Delete(s.remembered, i, i+1)
	}
}

// isConnected reports whether the connections to all servers are up.
func (s *clusterSession) isConnected() bool {
	for i := range s.peers {
		if !s.peers[i].Up() {
			return false
		}
	}
	return true
}

// isBelowQuorum reports whether so many servers were replaced since the session began that none of
// its transactions can be decided any more.
func (s *clusterSession) isBelowQuorum(majority int) bool {
	return len(s.peers)-s.abstaining.Len() < majority
}

// checkQuorum returns an error if a transaction of this session could not be decided: errNoQuorum
// if waiting may help. Waiting does not help in an old session, because the missing server may be
// lost, and its replacement waits for that session to end.
func (s *clusterSession) checkQuorum(majority int, isOld bool) error {
	voters := 0
	for i, since := range s.disconnected {
		if !s.abstaining.Has(uint8(i+1)) && (since.IsZero() || time.Since(since) < prepareLease) {
			voters++
		}
	}
	switch {
	case voters >= majority:
		return nil
	case isOld || s.isBelowQuorum(majority):
		return errors.New("no quorum for this transaction (servers replaced or unreachable): retry it")
	}
	return errNoQuorum
}

// whileQuorum returns the context for a prepare whose timeout may have grown (T24). After
// Config.Grace it lasts only while a new prepare could start (invariant T14, mutant
// prepare-outlasts-quorum).
func (d *dispatcher) whileQuorum(ctx context.Context, tx core.TxID) (context.Context, func()) {
	if end, _ := ctx.Deadline(); !d.config.hasServers() || time.Until(end) <= d.config.Grace {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for wait := d.config.Grace; sleep(ctx, wait); wait = d.config.Grace / 4 {
			d.mu.Lock()
			if err := d.protocol.checkQuorum(tx); err != nil {
				cancel(err)
			}
			d.mu.Unlock()
		}
	}()
	return ctx, func() { cancel(nil) }
}

// currentPeer is the connection to a server in the session in which new transactions begin.
type currentPeer struct{ peer atomic.Pointer[link.Peer] }

func (c *currentPeer) Up() bool { return c.peer.Load().Up() }

// rejection returns why the server rejects the session, or nil. Such a server may belong to another
// cluster of the same name, so the client takes neither an ID range nor a status from it.
func (c *currentPeer) rejection() error {
	if err := c.peer.Load().Err(); errors.Is(err, link.ErrRefused) {
		return err
	}
	return nil
}

func (c *currentPeer) Put(m *core.Message, canWait bool) { c.peer.Load().Put(m, canWait) }
