package txn

import (
	"bytes"
	"context"
	"database/sql"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// A fault is what happens to one statement in transit.
type fault int

const (
	lost       fault = 1 + iota // the connection breaks before the database gets it
	unanswered                  // the connection breaks before the response arrives
	late                        // the database gets it after the caller has timed out
)

// tap is a proxy that injects a fault into the first statement that contains a text.
// It drops PostgreSQL's cancel requests, so that a late statement always takes effect.
type tap struct {
	*subject
	address string // of the database

	mu    sync.Mutex
	text  string
	fault fault
	held  func()        // called when the tap holds back a late statement
	over  chan struct{} // closed when the caller has timed out
}

// timesOut is a context whose cancellation looks like a timeout. A fixed one could expire before
// a statement is sent.
type timesOut struct{ context.Context }

func (c timesOut) Err() error {
	if c.Context.Err() != nil {
		return context.DeadlineExceeded
	}
	return nil
}

// newTap connects the adapter of a subject through a tap.
func newTap(t *testing.T, s *subject) *tap {
	t.Helper()
	p := &tap{subject: s, address: s.server.Address(), over: make(chan struct{})}
	front := acceptEach(t, func(near net.Conn) { go p.serve(near) })
	url := strings.Replace(s.server.URL(), p.address, front, 1)
	if s.kind == testdb.MariaDB {
		db, err := sql.Open("mysql", url)
		require.NoError(t, err)
		t.Cleanup(func() { db.Close() })
		s.Database = MariaDB(s.Number(), db)
	} else {
		pool, err := pgxpool.New(limited(t), url)
		require.NoError(t, err)
		t.Cleanup(func() { closePool(t, pool) })
		s.Database = PostgreSQL(s.Number(), pool)
	}
	t.Cleanup(s.Close)
	return p
}

// arm chooses the statement.
func (p *tap) arm(text string, f fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text, p.fault = text, f
}

// take returns the fault for a packet, if any. It happens once.
func (p *tap) take(packet []byte) (f fault) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.text != "" && bytes.Contains(bytes.ToLower(packet), []byte(strings.ToLower(p.text))) {
		f, p.text = p.fault, ""
	}
	return f
}

func isCancelRequest(packet []byte) bool {
	const lengthSize = 4
	return len(packet) > lengthSize && new(pgproto3.CancelRequest).Decode(packet[lengthSize:]) == nil
}

func (p *tap) serve(near net.Conn) {
	defer near.Close()
	far, err := net.Dial("tcp", p.address)
	if err != nil {
		return
	}
	defer far.Close()
	answers := make(chan bool, 1) // false: drop them
	go func() {
		buf := make([]byte, 1<<16)
		for {
			n, err := far.Read(buf)
			select {
			case <-answers:
				near.Close()
				return
			default:
			}
			if err == nil {
				_, err = near.Write(buf[:n])
			}
			if err != nil {
				near.Close()
				return
			}
		}
	}()
	buf := make([]byte, 1<<16)
	for {
		n, err := near.Read(buf)
		if err != nil || isCancelRequest(buf[:n]) {
			return
		}
		switch p.take(buf[:n]) {
		case lost:
			return
		case unanswered:
			answers <- false
			_, _ = far.Write(buf[:n])
			_, _ = io.Copy(io.Discard, near) // until the response has arrived and is dropped
			return
		case late:
			p.held()
			<-p.over
		}
		if _, err := far.Write(buf[:n]); err != nil {
			return
		}
	}
}
