package isolation

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
)

// A server is a database/sql driver with in-memory tables. It supports only the statements that
// this package sends, and no placeholders.
type server struct {
	mu     sync.Mutex
	tables map[string]*memory
	broken string // Statements with this prefix fail.

	creating func() // Called while a table is being created.
}

// TestMain lets a server stand in for the database of ExampleMeasure.
func TestMain(m *testing.M) {
	sql.Register("pgx", &server{tables: map[string]*memory{}})
	m.Run()
}

func (s *server) Open(string) (driver.Conn, error)             { return &conn{server: s}, nil }
func (s *server) open() *sql.DB                                { return sql.OpenDB(s) }
func (s *server) Connect(context.Context) (driver.Conn, error) { return &conn{server: s}, nil }
func (s *server) Driver() driver.Driver                        { return nil }

func (s *server) names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.tables))
}

type conn struct {
	server *server
	level  driver.IsolationLevel
	txn    Txn
}

func (c *conn) Prepare(string) (driver.Stmt, error) { return nil, errors.New("not here") }
func (c *conn) Close() error                        { return nil }
func (c *conn) Begin() (driver.Tx, error)           { return nil, errors.New("not here") }

func (c *conn) BeginTx(_ context.Context, o driver.TxOptions) (driver.Tx, error) {
	if c.server.broken == "BEGIN" && o.Isolation != 0 {
		return nil, errors.New("driver does not support non-default isolation level")
	}
	c.txn, c.level = nil, o.Isolation
	return c, nil
}

func (c *conn) Commit() error   { return c.end(Txn.Commit) }
func (c *conn) Rollback() error { return c.end(Txn.Rollback) }

func (c *conn) end(how func(Txn, context.Context) error) error {
	if c.txn == nil {
		return nil
	}
	return how(c.txn, context.Background())
}

// in returns the transaction on a table, which begins with its first statement.
func (c *conn) in(table string) (Txn, error) {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	m := c.server.tables[table]
	if m == nil {
		return nil, fmt.Errorf("no table %s", table)
	}
	m.mu.Lock()
	m.level = Promised(sql.IsolationLevel(c.level))
	m.mu.Unlock()
	if c.txn == nil {
		c.txn, _ = m.Begin(context.Background())
	}
	return c.txn, nil
}

func (c *conn) ExecContext(
	ctx context.Context, q string, _ []driver.NamedValue,
) (driver.Result, error) {
	s := c.server
	words := strings.Fields(q)
	if s.broken != "" && strings.HasPrefix(q, s.broken) {
		return nil, errors.New("permission denied")
	}
	switch words[0] {
	case "CREATE":
		s.mu.Lock()
		defer s.mu.Unlock()
		s.tables[words[2]] = newMemory(0)
		if s.creating != nil {
			s.creating()
			return driver.RowsAffected(0), ctx.Err()
		}
	case "DROP":
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.tables, words[2])
	case "UPDATE":
		var table string
		var value int64
		var key int
		_, err := fmt.Sscanf(q, "UPDATE %s SET v = %d WHERE k = %d", &table, &value, &key)
		if err != nil {
			return nil, err
		}
		x, err := c.in(table)
		if err != nil {
			return nil, err
		}
		return driver.RowsAffected(1), x.Write(context.Background(), key, value)
	}
	return driver.RowsAffected(1), nil
}

func (c *conn) QueryContext(
	_ context.Context, q string, _ []driver.NamedValue,
) (driver.Rows, error) {
	var table string
	var key int
	if _, err := fmt.Sscanf(q, "SELECT v FROM %s WHERE k = %d", &table, &key); err != nil {
		return nil, err
	}
	x, err := c.in(table)
	if err != nil {
		return nil, err
	}
	v, err := x.Read(context.Background(), key)
	return &answer{v: v}, err
}

// An answer is a result set with one value.
type answer struct {
	v    int64
	done bool
}

func (r *answer) Columns() []string { return []string{"v"} }
func (r *answer) Close() error      { return nil }

func (r *answer) Next(to []driver.Value) error {
	if r.done {
		return io.EOF
	}
	r.done = true
	to[0] = r.v
	if r.v == 0 {
		to[0] = nil
	}
	return nil
}
