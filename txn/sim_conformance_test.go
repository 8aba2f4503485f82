package txn

import (
	"context"
	"errors"
	"testing"
	"time"

	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/rm"
)

// simSubject is a database in memory for the conformance tests.
type simSubject struct{ *simPool }

// newSimSubject also returns a function that stops the simulation.
func newSimSubject(maria bool) (s simSubject, stop func() error) {
	w, hosts := simtime.New(1, 0, nil), make(chan *simtime.Host, 1)
	db := newSimDB(w, 1, maria)
	w.Process(db.host(), db.run)
	w.Process("service1", func(ctx context.Context, h *simtime.Host) {
		hosts <- h
		<-ctx.Done()
	})
	s = simSubject{newSimPool(db, <-hosts, 5)}
	return s, func() error {
		s.simPool.end()
		s.Close()
		return w.Stop()
	}
}

func (s simSubject) add(b rm.Branch, row, n int) error {
	t := b.(*simTx)
	v, err := t.get(context.Background(), row)
	if err != nil {
		return err
	}
	return t.put(context.Background(), row, v+n)
}

func (s simSubject) fail(b rm.Branch) error {
	return b.(*simTx).do(context.Background(), func(*simSession) error {
		return errors.New("duplicate key")
	})
}

func (s simSubject) limitLockWait(rm.Branch) error { return nil }

func (s simSubject) end(b rm.Branch) { b.(*simTx).releaseConn(true) }

func (s simSubject) sum(*testing.T) int {
	s.simDB.mu.Lock()
	defer s.simDB.mu.Unlock()
	return s.rows[1] + s.rows[2]
}

func (s simSubject) sharesPreparedBranches() bool { return !s.maria }

func (s simSubject) kill() {
	s.w.Begin(simtime.Fault{Kind: "crash", Who: []string{s.host()}, For: time.Second})
}

func (s simSubject) restart() error {
	time.Sleep(2 * time.Second)
	return nil
}
