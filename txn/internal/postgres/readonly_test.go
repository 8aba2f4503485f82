package postgres

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/jackc/pgx/v5"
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

func TestRecoveryNeedsNoPrivilegeOnPgSettings(t *testing.T) {
	f := newFixture(t, "pgxpool", "")
	f.admin("revoke select on pg_settings from public")
	defer f.admin("grant select on pg_settings to public")
	require.NoError(t, f.AddRange(f.ctx, rm.Range{ID: 1, Cluster: "shop"}))
	require.NoError(t, f.CheckRecovery(f.ctx, true))
	v, err := f.Decision(f.ctx, xid.FromRecordKey(1, 1), true)
	require.NoError(t, err)
	require.Equal(t, core.Aborted, v)
}

// Only the defaults that an operator sets for all users stop recovery. Under any other, the scan
// also keeps its connection, because it might not get another.
func TestRecoveryRespectsReadOnlyDefaultOnlyForAllUsers(t *testing.T) {
	const setting = " default_transaction_read_only"
	for _, c := range []struct {
		scope   string
		decides bool
	}{
		{"system", false},
		{"role all", false},
		{"role app", true},
		{"role app in database postgres", true},
	} {
		t.Run(c.scope, func(t *testing.T) {
			f := newFixture(t, "pgxpool", "")
			// The pool of f.admin could reconnect, and would then be read-only too.
			admin, err := pgx.Connect(f.ctx, shared.server.URL()+"&default_transaction_read_only=off")
			require.NoError(t, err)
			defer admin.Close(f.ctx)
			alter := func(change, want string) {
				for _, query := range []string{"alter " + c.scope + change, "select pg_reload_conf()"} {
					_, err := admin.Exec(f.ctx, query)
					require.NoError(t, err)
				}
				require.Eventually(t, func() bool {
					f.manager.Close()
					rows, err := f.Query(f.ctx, "show"+setting)
					return err == nil && rows[0][0] == want
				}, 30*time.Second, 10*time.Millisecond)
			}
			require.NoError(t, f.AddRange(f.ctx, rm.Range{ID: 1, Cluster: "shop"}))
			defer alter(" reset"+setting, "off")
			alter(" set"+setting+" = on", "on")

			sessions := f.wire.sessions.Load()
			_, err = f.Recover(f.ctx, 0)
			require.NoError(t, err)
			_, err = f.Decision(f.ctx, xid.FromRecordKey(1, 1), true)
			if !c.decides {
				require.ErrorContains(t, err, setting)
				return
			}
			require.NoError(t, err)
			require.Equal(t, sessions, f.wire.sessions.Load())
		})
	}
}
