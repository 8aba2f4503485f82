package main

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/internal/testdb"
	"paxoscommit/isolation"
)

// start starts a server, or skips a short test if none is installed.
func start(t *testing.T, kind testdb.Kind, settings ...string) *testdb.Server {
	t.Helper()
	s, err := testdb.Start(kind, "", settings...)
	if testing.Short() && errors.Is(err, testdb.ErrMissing) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	return s
}

// A database that is killed keeps what it has committed, unless its commits are asynchronous.
func TestKilledDatabase(t *testing.T) {
	for _, c := range []struct {
		name     string
		kind     testdb.Kind
		settings []string
		keeps    checker.Verdict
	}{
		{"PostgreSQL", testdb.PostgreSQL, nil, checker.Holds},
		{
			"PostgreSQL asynchronous", testdb.PostgreSQL,
			[]string{"synchronous_commit=off", "wal_writer_delay=10000"},
			checker.Violated,
		},
		{"MariaDB", testdb.MariaDB, nil, checker.Holds},
	} {
		t.Run(c.name, func(t *testing.T) {
			server := start(t, c.kind, c.settings...)
			db, err := open(server.URL())
			require.NoError(t, err)
			defer db.Close()
			report, err := isolation.Measure(t.Context(), db, sql.LevelSerializable, isolation.Options{
				Transactions: few.Transactions,
				Disturb: func(ctx context.Context, after func(int) error) error {
					if c.kind == testdb.PostgreSQL { // Else it may forget the table too.
						if _, err := db.ExecContext(ctx, "CHECKPOINT"); err != nil {
							return err
						}
					}
					for range 3 {
						if err := after(100); err != nil {
							return err
						}
						server.Kill()
						if err := server.Restart(); err != nil {
							return err
						}
					}
					return nil
				},
			})
			require.NoError(t, err)
			t.Log(report)
			require.Equal(t, c.keeps, report.Verdict(isolation.ReadUncommitted))
			if c.keeps == checker.Violated {
				require.Contains(t, report.Why[0], "lost transaction: ")
			} else {
				require.Equal(t, checker.Holds, report.Verdict(isolation.Promised(sql.LevelSerializable)))
			}
		})
	}
}
