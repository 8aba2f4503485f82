package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/internal/testdb"
	"paxoscommit/isolation"
)

// A faultyConnector is pgx with one bug, which triggers occasionally.
type faultyConnector struct {
	driver.Connector
	wrong string

	mu      sync.Mutex
	healthy *sql.DB
	replica map[string]driver.Value // By query: a stale result.
	answers int                     // Responses from the replica.
}

func (p *faultyConnector) Connect(ctx context.Context) (driver.Conn, error) {
	c, err := p.Connector.Connect(ctx)
	return &faultyConn{c, p}, err
}

type faultyConn struct {
	driver.Conn
	p *faultyConnector
}

type faultyTx struct {
	driver.Tx
	c *faultyConn
}

func (c *faultyConn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, o)
	return &faultyTx{tx, c}, err
}

// Commit retries a failed COMMIT, as a faulty proxy does. PostgreSQL responds to the retry with a
// warning, because there is no transaction.
func (x *faultyTx) Commit() error {
	err := x.Tx.Commit()
	if err != nil && x.c.p.wrong == "repeated COMMIT" {
		_, err = x.c.ExecContext(context.Background(), "COMMIT", nil)
	}
	return err
}

func (c *faultyConn) ExecContext(
	ctx context.Context, q string, args []driver.NamedValue,
) (driver.Result, error) {
	if c.p.wrong == "lost write" && strings.HasPrefix(q, "UPDATE") && rand.IntN(10) == 0 {
		return driver.RowsAffected(1), nil
	}
	return c.Conn.(driver.ExecerContext).ExecContext(ctx, q, args)
}

func (c *faultyConn) QueryContext(
	ctx context.Context, q string, args []driver.NamedValue,
) (driver.Rows, error) {
	if c.p.wrong == "stale replica" && rand.IntN(20) == 0 {
		return c.p.stale(q)
	}
	return c.Conn.(driver.QueryerContext).QueryContext(ctx, q, args)
}

// stale responds like a lagging replica.
func (p *faultyConnector) stale(q string) (driver.Rows, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answers++; p.answers%30 == 1 {
		p.replica = map[string]driver.Value{}
	}
	if old, known := p.replica[q]; known {
		return &oneValue{value: old}, nil
	}
	var v sql.NullInt64
	err := p.healthy.QueryRow(q).Scan(&v)
	p.replica[q], _ = v.Value()
	return &oneValue{value: p.replica[q]}, err
}

type oneValue struct {
	value driver.Value
	done  bool
}

func (*oneValue) Columns() []string { return []string{"v"} }
func (*oneValue) Close() error      { return nil }

func (r *oneValue) Next(to []driver.Value) error {
	if r.done {
		return io.EOF
	}
	r.done, to[0] = true, r.value
	return nil
}

// Each driver bug is named. Without one, the same database passes.
func TestFaultyDriverIsDetected(t *testing.T) {
	server := start(t, testdb.PostgreSQL)
	config, err := pgx.ParseConfig(server.URL())
	require.NoError(t, err)
	healthy, err := open(server.URL())
	require.NoError(t, err)
	defer healthy.Close()
	for wrong, name := range map[string]string{
		"none":            "",
		"repeated COMMIT": "lost transaction: ",
		"stale replica":   "stale read: ",
		"lost write":      "lost write: ",
	} {
		t.Run(wrong, func(t *testing.T) {
			p := &faultyConnector{Connector: stdlib.GetConnector(*config), wrong: wrong, healthy: healthy}
			db := sql.OpenDB(p)
			defer db.Close()
			report, err := isolation.Measure(t.Context(), db, sql.LevelSerializable, few)
			require.NoError(t, err)
			t.Log(report)
			if wrong == "none" {
				require.Equal(t, checker.Holds, report.Verdict(isolation.Promised(sql.LevelSerializable)))
				return
			}
			require.Contains(t, report.Why[0], name)
			require.Equal(t, checker.Violated, report.Verdict(isolation.Promised(sql.LevelSerializable)))
		})
	}
}
