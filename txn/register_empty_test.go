package txn

import (
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// The address of a running service's database leads to a server that has only the application's
// tables, as after a restart without its volume. The service may or may not create a schema there.
func TestEmptyDatabaseIsNotAdopted(t *testing.T) {
	t.Parallel()
	for _, user := range []string{"admin", "app"} {
		for _, role := range []string{lastResource, withServers} {
			t.Run(user+"-"+role, func(t *testing.T) {
				forDrivers(t, oneDriverEach, func(t *testing.T, driver string) {
					testEmptyDatabase(t, driver, role, user == "app")
				})
			})
		}
	}
}

func testEmptyDatabase(t *testing.T, driver, role string, isRestricted bool) {
	skipShort(t)
	c, a, b := newAccounts(t, driver, role)
	empty := newAccount(t, 3, driver)
	proxy := newProxy(t, a.server.Address())
	url := a.urlVia(proxy.address)
	if isRestricted {
		migrate(t, a)
		things := map[testdb.Kind]string{testdb.MariaDB: "mysql."}[a.kind] + "things"
		empty.admin(t, "create user app", "grant select, update on "+things+" to app")
		url = strings.NewReplacer("postgres@", "app@", "root@", "app@").Replace(url)
	}
	d := openDuo(c, a.connect(t, a.Number(), url), b, verifiesOften)
	requireTransfer(t, d)

	proxy.redirect(empty.server.Address())
	proxy.cut()
	require.Eventually(t, func() bool {
		return d.databases.mismatch(uint8(a.Number())) != nil
	}, waitTimeout, 10*time.Millisecond)
	require.ErrorContains(t, d.transfer(limited(t), 1), "there is no ID")
	require.ErrorContains(t, d.Do(limited(t), d.both[:1], func(tx *Tx) error {
		return d.a.change(limited(t), tx, 1, 1)
	}), "there is no ID")
	empty.holds(t, 0)

	proxy.redirect(a.server.Address())
	proxy.cut()
	requireTransfer(t, d)
}

func verifiesOften(c *Config) { c.Grace = 500 * time.Millisecond }

// requireTransfer retries, because a short Config.Grace aborts a slow commit.
func requireTransfer(t *testing.T, d *duo) {
	t.Helper()
	require.Eventually(t, func() bool { return d.transfer(limited(t), 1) == nil },
		waitTimeout, 10*time.Millisecond)
}

// MariaDB reports a revoked privilege like a missing schema, but the server is the same.
func TestRevokedCatalogStopsNoTransaction(t *testing.T) {
	t.Parallel()
	skipShort(t)
	c, a, b := newAccounts(t, "mysql", withServers)
	app := migrate(t, a)
	var log logs
	d := openDuo(c, app, b, verifiesOften, log.use)
	a.admin(t, "revoke all on paxoscommit.* from app")
	require.Eventually(t, func() bool {
		return strings.Contains(log.String(), "running without a catalog")
	}, waitTimeout, 10*time.Millisecond)
	requireTransfer(t, d)
}
