package sqlconn

import (
	"context"
	"database/sql/driver"
	"errors"
	"time"
)

// BeginTx starts the branch's own *sql.Tx, or else a savepoint.
func (c *conn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	if c.isRoot {
		return rootTx{c.gate}, nil
	}
	if options != (driver.TxOptions{}) {
		return nil, errors.New("txn: a transaction of DB(tx) is a savepoint, which has no options: " +
			"pass nil, and set the isolation level with txn.Isolated")
	}
	g, s := c.gate, &savepoint{conn: c, ctx: ctx, ended: make(chan struct{})}
	g.awaitCanceledSavepoint(ctx)
	// admit accepts the handle that has the savepoint, but a second one would replace the first.
	err := g.Guard(func() error {
		if g.savepoint != nil {
			return ErrSavepoint
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, s.send(ctx, "savepoint", func() {
		g.savepoint, s.restore = c, g.observer.OnSavepoint()
		g.latest.Store(s)
	})
}

// rollbackTime limits the wait for a rollback by database/sql, which a caller that still holds a
// sql.RawBytes would block.
const rollbackTime = 5 * time.Second

// awaitCanceledSavepoint waits for the rollback of a savepoint whose context has ended.
// database/sql does that in a goroutine, while the application regards the savepoint as ended.
func (g *Gate) awaitCanceledSavepoint(ctx context.Context) {
	if s := g.latest.Load(); s != nil && s.ctx.Err() != nil {
		select {
		case <-s.ended:
		case <-ctx.Done():
		case <-time.After(rollbackTime):
		}
	}
}

// rootTx backs Gate.Tx, and sends nothing to the database. Both of its methods veto the commit, and
// Commit fails: its caller would otherwise act on work that may still abort.
type rootTx struct{ gate *Gate }

func (r rootTx) Rollback() error { return r.veto(ErrRollback) }

func (r rootTx) Commit() error {
	if err := r.veto(ErrCommit); err != nil {
		return err
	}
	return ErrCommit
}

func (r rootTx) veto(why error) error {
	return r.gate.Guard(func() error { r.gate.veto = why; return nil })
}

// savepoint is a transaction of Gate.DB. If it cannot be ended it stays open, so that Seal vetoes
// the commit.
type savepoint struct {
	conn    *conn
	restore func()
	ctx     context.Context // of BeginTx
	ended   chan struct{}   // closed when Commit or Rollback returns
}

// send runs a command on the savepoint. After success it calls done, still inside the gate.
func (s *savepoint) send(ctx context.Context, command string, done func()) error {
	query := command + " paxoscommit_nested"
	return s.conn.run(ctx, query, func(ctx context.Context, inner driver.Conn) (*rows, error) {
		_, err := exec(ctx, inner, query)
		if err == nil {
			done()
		}
		return nil, err
	})
}

func (s *savepoint) release() error {
	ctx := context.WithoutCancel(s.ctx)
	return s.send(ctx, "release savepoint", func() { s.conn.gate.savepoint = nil })
}

func (s *savepoint) Commit() error {
	defer close(s.ended)
	err := s.release()
	if err != nil { // as after a failed COMMIT, the work is undone
		_ = s.undo()
	}
	return err
}

func (s *savepoint) Rollback() error {
	defer close(s.ended)
	return s.undo()
}

func (s *savepoint) undo() error {
	if err := s.send(context.WithoutCancel(s.ctx), "rollback to savepoint", s.restore); err != nil {
		return err
	}
	return s.release()
}
