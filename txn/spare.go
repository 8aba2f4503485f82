package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
)

// spare is a session of a sql.DB that is set aside to finish what other services have prepared.
// Without it, transactions that wait for those locks could take all sessions of the pool.
type spare struct {
	db  *sql.DB
	own chan *sql.Conn // nil if it must be opened
}

func newSpare(db *sql.DB) spare {
	s := spare{db, make(chan *sql.Conn, 1)}
	s.own <- nil
	return s
}

func (s spare) check() error {
	if s.db.Stats().MaxOpenConnections == 1 {
		return errors.New("its pool has one session: want two or more, because one finishes what " +
			"others have left")
	}
	return nil
}

// take waits for the session. The caller must pass it to give, or pass nil if it is broken.
func (s spare) take(ctx context.Context) (own *sql.Conn, isNew bool, err error) {
	select {
	case own = <-s.own:
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	if own == nil {
		isNew = true
		if own, err = s.db.Conn(ctx); err != nil {
			s.give(nil)
		}
	}
	return own, isNew, err
}

func (s spare) give(own *sql.Conn) { s.own <- own }

func (s spare) close() {
	if own := <-s.own; own != nil {
		own.Close()
	}
	s.give(nil)
}

// discard closes a session, which then does not go back to the pool.
func discard(conn *sql.Conn) {
	_ = conn.Raw(func(c any) error { return c.(driver.Conn).Close() }) // fails if already closed
	// In a goroutine, because this waits for the caller's open rows.
	go conn.Raw(func(any) error { return driver.ErrBadConn })
}
