//go:build unix

package txntest_test

import (
	"database/sql"
	"testing"

	"paxoscommit/txn/txntest"

	"github.com/stretchr/testify/require"
)

func TestExampleCommitsInBothServers(t *testing.T) {
	if testing.Short() {
		t.Skip("starts PostgreSQL and MariaDB")
	}
	t.Parallel()
	testOrder(t)
}

func TestServerTakesSettingsAndEndsWithItsTest(t *testing.T) {
	if testing.Short() {
		t.Skip("starts PostgreSQL")
	}
	t.Parallel()
	var db *sql.DB
	t.Run("test", func(t *testing.T) {
		var err error
		db, err = sql.Open("pgx", txntest.PostgreSQL(t, "max_prepared_transactions=7"))
		require.NoError(t, err)
		db.SetMaxIdleConns(0)
		var n int
		require.NoError(t, db.QueryRow("show max_prepared_transactions").Scan(&n))
		require.Equal(t, 7, n)
	})
	defer db.Close()
	require.Error(t, db.Ping())
}
