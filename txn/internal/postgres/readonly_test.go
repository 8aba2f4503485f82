package postgres

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

func TestRecoveryDecidesNothingInReadOnlyDatabase(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		require.NoError(t, f.AddRange(f.ctx, rm.Range{ID: 1, Cluster: "shop"}))
		tx := xid.FromRecordKey(1, 1)
		f.admin("alter database postgres set default_transaction_read_only = on")
		restore := func() { f.admin("begin read write; alter database postgres reset all; commit") }
		defer restore()
		f.admin("select pg_terminate_backend(pid, 30000) from pg_stat_activity where usename = 'app'")
		_, _ = f.Query(f.ctx, "select") // finds its connection terminated
		f.manager.Close()

		_, err := f.Decision(f.ctx, tx, true)
		require.ErrorContains(t, err, "default_transaction_read_only")
		require.ErrorContains(t, f.CheckRecovery(f.ctx, true), "default_transaction_read_only")
		require.Empty(t, f.admin("select seq from paxoscommit.decision"))

		restore() // like a new address, this affects only new sessions
		for range 2 {
			_, err = f.Recover(f.ctx, 0)
			require.NoError(t, err)
		}
		v, err := f.Decision(f.ctx, tx, true)
		require.NoError(t, err, "the scan has not replaced the connection")
		require.Equal(t, core.Aborted, v)
	})
}
