package txn

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// addTenants creates ordinary roles that may change things, and a function that takes one.
func addTenants(t *testing.T, a *account) {
	t.Helper()
	a.admin(t, "create role tenant_app login", "create role tenant_1 role tenant_app",
		"create role tenant_2 role tenant_app", "grant all on things to tenant_1, tenant_2",
		"create schema paxoscommit authorization tenant_app",
		"create or replace function enter() returns text language sql as "+
			"$$ select set_config('role', 'tenant_1', true) $$")
}

func asTenantApp(url string) string { return strings.Replace(url, "postgres@", "tenant_app@", 1) }

// TestPreparedBranchBelongsToSessionRole, so that resolving it needs no SET ROLE. Deferred triggers
// still run under the transaction's role.
func TestPreparedBranchBelongsToSessionRole(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		c, a, b := newAccounts(t, driver, prepares)
		addTenants(t, a)
		a.admin(t, `create or replace function is_tenant() returns trigger language plpgsql as
			$$ begin assert current_user = 'tenant_1'; return null; end $$`,
			"create constraint trigger is_tenant after update on things initially deferred "+
				"for each row execute function is_tenant()")
		owners := make(chan string, 2)
		d := openDuo(c, a.connect(t, 1, asTenantApp(a.url())), b, func(c *Config) {
			c.stage = func(name string) {
				if owner := ""; name == "prepared" {
					_ = a.direct.QueryRow("select owner from pg_prepared_xacts").Scan(&owner)
					owners <- owner
				}
			}
		})
		ctx := limited(t)
		for _, enter := range []string{"set local role tenant_1", "select enter()"} {
			require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
				return errors.Join(d.a.exec(ctx, tx, enter), d.a.change(ctx, tx, 1, 1),
					d.b.change(ctx, tx, 1, -1))
			}))
			require.Equal(t, "tenant_app", wait(t, "the PREPARE", owners), enter)
		}
		d.holds(t, 2, -2)
	})
}

// TestSessionRolesStillCommit: the application changes the role of whole sessions, and
// returns them to the pool like that. Recovery may then borrow one.
func TestSessionRolesStillCommit(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		c, a, b := newAccounts(t, driver, prepares)
		addTenants(t, a)
		d, ctx := openDuo(c, a.connect(t, 1, asTenantApp(a.url())), b), limited(t)
		for i := range 4 {
			require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
				return errors.Join(d.a.exec(ctx, tx, fmt.Sprint("set role tenant_", 1+i%2)),
					d.a.change(ctx, tx, 1, 1), d.b.change(ctx, tx, 1, -1))
			}))
		}
		d.holds(t, 4, -4)
		if driver == "pgxpool" { // its recovery has connections of its own
			return
		}
		require.NoError(t, d.Close(ctx)) // returns the recovery connection
		defer d.a.Close()
		d.a.pool.SetMaxIdleConns(0)
		d.a.pool.SetMaxIdleConns(1)
		require.NoError(t, execOn(t, d.a.pool, "set role tenant_1"))
		rows, err := adapterOf(d.a).Query(ctx, "select current_user")
		require.NoError(t, err)
		require.Equal(t, [][]string{{"tenant_app"}}, rows)
	})
}

// TestRecoveryLeaksNoRoleThroughPgBouncer: an older client has prepared branches under a tenant's
// role. Unrelated queries keep their own role while recovery resolves them.
func TestRecoveryLeaksNoRoleThroughPgBouncer(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		a := newAccount(t, 1, driver)
		addTenants(t, a)
		pooled, _ := startPgBouncer(t, a.server, "ignore_startup_parameters = extra_float_digits")
		a.admin(t, "alter role postgres set role tenant_app") // for PgBouncer's sessions
		_, err := pooled.Exec(limited(t), "select pg_terminate_backend(pg_backend_pid())")
		require.Error(t, err)
		defer a.admin(t, "set role none; alter role postgres reset role")
		url := pooled.Config().ConnString()
		if driver == "postgres" {
			url = strings.Replace(url, "default_query_exec_mode=exec", "binary_parameters=yes", 1)
		}
		db := a.connect(t, 1, url)
		defer db.Close()

		var leaks atomic.Int64
		var others sync.WaitGroup
		ctx, stop := context.WithCancel(limited(t))
		defer others.Wait()
		defer stop()
		for range 2 {
			others.Go(func() {
				for ctx.Err() == nil {
					var user string
					err := pooled.QueryRow(context.WithoutCancel(ctx), "select current_user").Scan(&user)
					if err == nil && user == "tenant_1" {
						leaks.Add(1)
					}
				}
			})
		}
		older, err := pgx.Connect(ctx, asTenantApp(a.url()))
		require.NoError(t, err)
		defer older.Close(context.Background())
		for i := range 20 {
			_, err = older.Exec(ctx, "begin; set local role tenant_1; "+add+"; prepare transaction 'old'")
			require.NoError(t, err)
			if err = db.Resolve(ctx, "old", i%2 == 0); driver == "postgres" {
				require.ErrorContains(t, err, "WithRecoveryPool")
				direct := a.connect(t, 1, url).Database.(*PostgresDB).
					WithRecoveryPool(openSQL(t, driver, asTenantApp(a.url())))
				err = direct.adapter.Resolve(ctx, "old", i%2 == 0)
				direct.adapter.Close()
			}
			require.NoError(t, err)
			time.Sleep(time.Millisecond)
		}
		require.Zero(t, leaks.Load())
		a.holds(t, 10)
	})
}
