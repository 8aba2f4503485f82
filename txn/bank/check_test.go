//go:build unix

package main

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// result is the scripted result of a query. The zero value has no rows.
type result struct {
	rows     [][]driver.Value
	queryErr error
	rowsErr  error // follows the rows
}

func (r *result) Close() error { return nil }

func (r *result) Columns() []string {
	if len(r.rows) == 0 {
		return nil
	}
	return make([]string, len(r.rows[0]))
}

func (r *result) Next(into []driver.Value) error {
	switch {
	case len(r.rows) > 0:
		copy(into, r.rows[0])
		r.rows = r.rows[1:]
		return nil
	case r.rowsErr != nil:
		return r.rowsErr
	}
	return io.EOF
}

// scriptedDB is a connector, and its connection.
type scriptedDB struct {
	driver.Conn
	accounts, prepared result
}

func (d scriptedDB) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (scriptedDB) Driver() driver.Driver                          { return nil }
func (scriptedDB) Close() error                                   { return nil }

func (d scriptedDB) QueryContext(
	_ context.Context, query string, _ []driver.NamedValue,
) (driver.Rows, error) {
	if strings.Contains(query, "accounts") {
		return &d.accounts, d.accounts.queryErr
	}
	return &d.prepared, d.prepared.queryErr
}

func accountsAt(version int) (rows [][]driver.Value) {
	for id := 1; id <= pairs; id++ {
		rows = append(rows, []driver.Value{id, initialBalance, version})
	}
	return rows
}

func TestFailedReadIsUnknown(t *testing.T) {
	const holds, violated, unknown = 0, 1, 3
	reset, intact := errors.New("connection reset"), result{rows: accountsAt(0)}
	branch := result{rows: [][]driver.Value{{1, 1, 1, "xid"}}}
	for _, c := range []struct {
		name               string
		accounts, prepared result // of the second database
		read               int    // the version that a client has read
		outputErr          error
		want               int
	}{
		{name: "intact", accounts: intact, want: holds},
		{name: "partial transfers", accounts: result{rows: accountsAt(1)}, want: violated},
		{name: "missing accounts", accounts: result{rows: intact.rows[:9]}, want: violated},
		{name: "branch stays prepared", accounts: intact, prepared: branch, want: violated},
		{name: "query fails", accounts: result{queryErr: reset}, want: unknown},
		{name: "truncated", accounts: result{rows: intact.rows[:9], rowsErr: reset}, want: unknown},
		{name: "scan fails", accounts: result{rows: [][]driver.Value{{1}}}, want: unknown},
		{name: "no list of branches", accounts: intact, prepared: result{queryErr: reset}, want: unknown},
		{name: "bad history", accounts: result{queryErr: reset}, read: 7, want: violated},
		{name: "truncated history", accounts: intact, read: 7, outputErr: reset, want: unknown},
		{name: "truncated history, locks", prepared: branch, outputErr: reset, want: violated},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &system{counts: map[string]int{"cas ok": 1, viewRead: 1}, outputErr: c.outputErr}
				s.events = []event{{1, "invoke", "read", "1", nil, 1, 0}, {1, "ok", "read", "1", c.read, 2, 0}}
				for _, d := range []scriptedDB{{accounts: intact}, {nil, c.accounts, c.prepared}} {
					db := sql.OpenDB(d)
					defer db.Close()
					s.direct, s.setup.Kinds = append(s.direct, db), append(s.setup.Kinds, testdb.PostgreSQL)
				}
				require.Equal(t, c.want, s.check("", false))
			})
		})
	}
}
