package txn

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"testing"
	"time"

	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

func withRecoveryPool(db Database, pool *sql.DB) Database {
	if m, ok := db.(*MariaSQL); ok {
		return m.WithRecoveryPool(pool)
	}
	return db.(*PostgresDB).WithRecoveryPool(pool)
}

// scans reports whether a recovery scan succeeds.
func scans(t *testing.T, db Database) func() bool {
	return func() bool {
		_, err := db.manager().Recover(within(t, 2*time.Second), 0, xid.PaxosPrefix)
		return err == nil
	}
}

// TestRecoveryFollowsMariaDBSwitchover: the old primary becomes read-only and keeps its sessions.
// Scans there would succeed, and miss what is prepared on the new one.
func TestRecoveryFollowsMariaDBSwitchover(t *testing.T) {
	t.Parallel()
	skipShort(t)
	old, next := newAccount(t, 1, "mysql"), newAccount(t, 2, "mysql")
	name := newVirtualIP(t, old.server.Address())
	db := old.connect(t, 1, old.urlVia(name.address))
	defer db.Close()
	require.Empty(t, listed(t, db))
	old.admin(t, "set global read_only = 1")
	defer old.admin(t, "set global read_only = 0")
	name.redirect(next.server.Address())
	b := next.prepareAdd(t, "moved")
	defer func() { require.NoError(t, b.Resolve(limited(t), false)) }()
	require.Eventually(t, func() bool {
		names, _ := db.Recover(limited(t), 0, "px1_conform_")
		return len(names) == 1
	}, waitTimeout, 100*time.Millisecond)
}

// TestRecoveryLeavesStandby: for a moment the address leads to a standby.
func TestRecoveryLeavesStandby(t *testing.T) {
	t.Parallel()
	primary := newFailoverSubject(t)
	standby, err := primary.server.Standby()
	require.NoError(t, err)
	defer func() { require.NoError(t, standby.Stop()) }()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		name, a := newVirtualIP(t, standby.Address()), &account{subject: primary, driver: driver}
		db := a.connect(t, 1, a.urlVia(name.address))
		defer db.Close()
		for range 2 {
			_, err := db.Recover(limited(t), 0, xid.PaxosPrefix)
			require.ErrorIs(t, err, postgres.ErrStandby)
		}
		name.redirect(primary.server.Address())
		require.Eventually(t, scans(t, db.Database), waitTimeout, 100*time.Millisecond)
	})
}

// TestRecoveryReplacesFrozenConnection: the old connections lead to a machine that has vanished.
func TestRecoveryReplacesFrozenConnection(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		a := newAccount(t, 1, driver)
		proxy := newBlackHole(t, a.server.Address())
		db := a.connect(t, 1, a.urlVia(proxy.address))
		defer db.Close()
		defer proxy.cut()
		require.Empty(t, listed(t, db))
		proxy.freeze()
		require.Eventually(t, scans(t, db.Database), waitTimeout, 10*time.Millisecond)
	})
}

// TestRecoveryReplacesBrokenConnection after one failed use.
func TestRecoveryReplacesBrokenConnection(t *testing.T) {
	t.Parallel()
	drivers := []string{"mysql", "pgxpool", "pgx", "postgres"}
	forDrivers(t, drivers, func(t *testing.T, driver string) {
		a := newAccount(t, 1, driver)
		proxy := newBlackHole(t, a.server.Address())
		db := a.connect(t, 1, a.urlVia(proxy.address))
		defer db.Close()
		require.Empty(t, listed(t, db))
		proxy.cut()
		_, _ = db.Recover(limited(t), 0, xid.PaxosPrefix) // fails, unless the pool has noticed
		require.Empty(t, listed(t, db))
	})
}

// TestLibPQReturnsWhenServerVanishes, in a statement and in the commit.
func TestLibPQReturnsWhenServerVanishes(t *testing.T) {
	t.Parallel()
	skipShort(t)
	for _, trigger := range []string{
		"update things", "select n", "PREPARE TRANSACTION",
		postgres.ProbeSQL,
	} {
		t.Run(trigger, func(t *testing.T) {
			t.Parallel()
			c, a, b := newAccounts(t, "postgres", prepares)
			proxy := newBlackHole(t, a.server.Address())
			d := openDuo(c, a.connect(t, 1, a.urlVia(proxy.address)), b, defaultAnswerTime)
			defer proxy.cut()
			proxy.trigger.Store(&trigger)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result := make(chan error, 1)
			go func() {
				result <- d.Do(ctx, d.both, func(tx *Tx) error {
					if err := d.a.change(ctx, tx, 1, 1); err != nil {
						return err
					}
					if trigger == postgres.ProbeSQL { // which is sent only after this
						_, _ = d.a.in(tx).Conn(ctx)
					}
					return errors.Join(d.a.scan(ctx, tx, "select n from things", new(int)),
						d.b.change(ctx, tx, 1, -1))
				})
			}()
			require.Eventually(t, func() bool { return proxy.trigger.Load() == nil }, waitTimeout,
				time.Millisecond)
			cancel()
			require.Error(t, wait(t, "Do", result))
			require.Eventually(t, func() bool { return d.a.pool.Stats().InUse <= 1 }, waitTimeout,
				10*time.Millisecond, "only recovery keeps a connection")
		})
	}
}

// TestRecoveryReconnectsWhilePoolIsFull: requests fill the pool while they wait for the locks of an
// in-doubt transaction, and then all connections break once.
func TestRecoveryReconnectsWhilePoolIsFull(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, stdDrivers, func(t *testing.T, driver string) {
		for _, dedicated := range []bool{false, true} {
			a := newAccount(t, 1, driver)
			proxy := newBlackHole(t, a.server.Address())
			url := a.urlVia(proxy.address)
			if driver == "mysql" {
				url += "&innodb_lock_wait_timeout=100"
			}
			db := a.connect(t, 1, url)
			db.pool.SetMaxOpenConns(4)
			if dedicated {
				withRecoveryPool(db.Database, openSQL(t, driver, url))
			}
			a.prepareAdd(t, "full").Release()
			require.Len(t, listed(t, db), 1)
			ctx, stop := context.WithCancel(t.Context())
			var requests sync.WaitGroup
			for range 16 {
				requests.Go(func() {
					for ctx.Err() == nil {
						_, _ = db.pool.ExecContext(ctx, "update things set n = n where id = 1")
					}
				})
			}
			isFull := func() bool { return db.pool.Stats().InUse >= 4 }
			require.Eventually(t, isFull, waitTimeout, time.Millisecond)
			proxy.cut()
			require.Eventually(t, func() bool {
				require.True(t, !dedicated || db.pool.Stats().MaxOpenConnections == 4)
				return db.Resolve(within(t, 2*time.Second), "px1_conform_full", true) == nil
			}, 30*time.Second, 100*time.Millisecond)
			stop()
			requests.Wait()
			db.Close()
			a.holds(t, 1)
			require.Eventually(t, func() bool { return db.pool.Stats().MaxOpenConnections == 4 },
				waitTimeout, time.Millisecond)
		}
	})
}

// TestRecoveryPoolMustLeadToSameDatabase. With it, the main pool may have one connection.
func TestRecoveryPoolMustLeadToSameDatabase(t *testing.T) {
	t.Parallel()
	forDrivers(t, stdDrivers, func(t *testing.T, driver string) {
		c, a, b := newAccounts(t, driver, prepares)
		a.pool.SetMaxOpenConns(1)
		withRecoveryPool(a.Database, openSQL(t, driver, a.url()))
		d := openDuo(c, a, b)
		require.NoError(t, d.transfer(limited(t), 1))
		require.Zero(t, a.pool.Stats().InUse)
		busy, err := a.pool.Conn(limited(t))
		require.NoError(t, err)
		defer busy.Close()
		require.NoError(t, d.databases.check(within(t, waitTimeout/2), 1), "with a full main pool")
		if driver == "mysql" {
			skipShort(t) // it needs a second MariaDB
		}
		wrong := withRecoveryPool(a.connect(t, 1, a.url()).Database, newAccount(t, 2, driver).pool)
		_, err = Open(limited(t), Config{
			Cluster: c.name, Databases: []Database{wrong}, Log: c.logger, allowUnsynced: true,
		})
		require.ErrorContains(t, err, "give WithRecoveryPool the same database")
	})
}

// TestRecoveryReturnsNoModifiedConnection: it turns autocommit on, which the pool has turned off.
func TestRecoveryReturnsNoModifiedConnection(t *testing.T) {
	t.Parallel()
	a := newAccount(t, 1, "mysql")
	db := a.connect(t, 1, a.url("autocommit=0"))
	require.Empty(t, listed(t, db))
	db.Close()
	var autocommit bool
	require.NoError(t, db.pool.QueryRow("select @@autocommit").Scan(&autocommit))
	require.False(t, autocommit)
}

// With completion_type=CHAIN a COMMIT begins the next transaction. After garbage collection, ID
// ranges and barriers would then stay uncommitted.
func TestRecoveryCommitsDespiteChainedTransactions(t *testing.T) {
	t.Parallel()
	skipShort(t)
	a, ctx := newAccount(t, 1, "mysql"), limited(t)
	db := a.connect(t, 1, a.url("completion_type=CHAIN"))
	defer db.Close()
	require.NoError(t, db.AddRange(ctx, rm.Range{ID: 7, Cluster: "shop"}))
	require.NoError(t, adapterOf(db).DeleteRange(ctx, 7, func() error { return nil }))
	require.NoError(t, db.AddRange(ctx, rm.Range{ID: 8, Cluster: "shop"}))
	require.Equal(t, "1", a.value(t, "select count(*) from paxoscommit.source where id = 8"))
}
