package main

import (
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
	"paxoscommit/internal/testdb"
	"paxoscommit/isolation"
)

// The errors of COMMIT as the drivers return them. Package isolation recognizes them without
// importing the drivers. Its own tests cover the meaning of each.
func TestOutcomeKnowsTheDrivers(t *testing.T) {
	for want, all := range map[history.EventType][]error{
		history.Fail: {
			&pgconn.PgError{Code: "40001"},
			pgx.ErrTxCommitRollback,
			&mysql.MySQLError{Number: 1213, SQLState: [5]byte([]byte("40001"))},
			&mysql.MySQLError{Number: 1205, SQLState: [5]byte([]byte("HY000"))},
		},
		history.Info: {
			&pgconn.PgError{Code: "08006"},
			&mysql.MySQLError{Number: 1053, SQLState: [5]byte([]byte("08S01"))},
			mysql.ErrInvalidConn,
		},
	} {
		for _, err := range all {
			require.Equal(t, want.String(), isolation.Outcome(err).String(), "%v", err)
		}
	}
}

// PostgreSQL accepts one COMMIT, rejects one, and never receives one.
func TestOutcomeOfRealCommits(t *testing.T) {
	db, err := open(start(t, testdb.PostgreSQL).URL())
	require.NoError(t, err)
	defer db.Close()
	_, err = db.Exec("CREATE TABLE o (k INT PRIMARY KEY DEFERRABLE INITIALLY DEFERRED)")
	require.NoError(t, err)
	for last, want := range map[string]history.EventType{
		"SELECT 1":                      history.OK,
		"INSERT INTO o VALUES (1), (1)": history.Fail,
		// The client notices that the connection is closed, and never sends COMMIT.
		"SELECT pg_terminate_backend(pg_backend_pid())": history.Fail,
	} {
		tx, err := db.Begin()
		require.NoError(t, err)
		_, _ = tx.Exec(last) // The last one closes the connection.
		require.Equal(t, want.String(), isolation.Outcome(tx.Commit()).String(), last)
	}
}
