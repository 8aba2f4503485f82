package txn

import (
	"database/sql"
	"database/sql/driver"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

// orPanic returns the result of a constructor whose arguments are valid.
func orPanic[T any](value T, err error) T {
	must(err)
	return value
}

// poolConstructors returns every way to make a pool, by driver. Each gives a *pgxpool.Pool, a
// *sql.DB or a driver.Connector.
func poolConstructors(t *testing.T) map[string]map[string]func(url string) any {
	closedLater := func(p *pgxpool.Pool, err error) *pgxpool.Pool {
		t.Cleanup(orPanic(p, err).Close)
		return p
	}
	const sizes = "&pool_min_conns=3&pool_min_idle_conns=3" // more than the recovery pool has
	new1 := func(url string) *pgxpool.Pool { return closedLater(pgxpool.New(t.Context(), url+sizes)) }
	new2 := func(url string) *pgxpool.Pool {
		return closedLater(pgxpool.New2(t.Context(), url+sizes, pgxpool.Options{}))
	}
	parse := func(url string) *pgx.ConnConfig { return orPanic(pgx.ParseConfig(url)) }
	return map[string]map[string]func(url string) any{
		"pgxpool": {
			"New":  func(url string) any { return new1(url) },
			"New2": func(url string) any { return new2(url) },
			"NewWithConfig": func(url string) any {
				return closedLater(pgxpool.NewWithConfig(t.Context(), orPanic(pgxpool.ParseConfig(url))))
			},
		},
		"pgx": {
			"Open":               func(url string) any { return openSQL(t, "pgx", url) },
			"OpenV5":             func(url string) any { return openSQL(t, "pgx/v5", url) },
			"OpenDB":             func(url string) any { return stdlib.OpenDB(*parse(url)) },
			"OpenDB2":            func(url string) any { return stdlib.OpenDB2(url, stdlib.Options2{}) },
			"OpenDBFromPool":     func(url string) any { return stdlib.OpenDBFromPool(new1(url)) },
			"OpenDBFromPoolNew2": func(url string) any { return stdlib.OpenDBFromPool(new2(url)) },
			"GetPoolConnector":   func(url string) any { return stdlib.GetPoolConnector(new2(url)) },
			"GetConnector":       func(url string) any { return stdlib.GetConnector(*parse(url)) },
			"GetConnector2": func(url string) any {
				return stdlib.GetConnector2(url, stdlib.Options2{})
			},
			"RegisterConnConfig": func(url string) any {
				return openSQL(t, "pgx", stdlib.RegisterConnConfig(parse(url)))
			},
		},
		"postgres": {
			"Open":         func(url string) any { return openSQL(t, "postgres", url) },
			"NewConnector": func(url string) any { return orPanic(pq.NewConnector(url)) },
			"NewConnectorConfig": func(url string) any {
				return orPanic(pq.NewConnectorConfig(orPanic(pq.NewConfig(url))))
			},
			"ConnectorWithNoticeHandler": func(url string) any {
				return pq.ConnectorWithNoticeHandler(orPanic(pq.NewConnector(url)), func(*pq.Error) {})
			},
			"ConnectorWithNotificationHandler": func(url string) any {
				ignore := func(*pq.Notification) {}
				return pq.ConnectorWithNotificationHandler(orPanic(pq.NewConnector(url)), ignore)
			},
		},
		"mysql": {
			"Open":          func(url string) any { return openSQL(t, "mysql", url) },
			"OpenConnector": func(url string) any { return orPanic(mysql.MySQLDriver{}.OpenConnector(url)) },
			"NewConnector": func(url string) any {
				return orPanic(mysql.NewConnector(orPanic(mysql.ParseDSN(url))))
			},
		},
	}
}

// databaseOnPool returns database 1 on a result of poolConstructors.
func databaseOnPool(t *testing.T, driverName string, pool any) Database {
	switch p := pool.(type) {
	case *pgxpool.Pool:
		return PostgreSQL(1, p)
	case driver.Connector:
		pool = sql.OpenDB(p)
	}
	db := pool.(*sql.DB)
	t.Cleanup(func() { db.Close() })
	if driverName == "mysql" {
		return MariaDB(1, db)
	}
	return sqlDrivers[driverName](1, db)
}

// Open uses the recovery connection, and Audit copies the pool once more.
func TestEveryPoolConstructorWorks(t *testing.T) {
	t.Parallel()
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		c, a, b := newAccounts(t, driver, prepares)
		transfers := 0
		for name, construct := range poolConstructors(t)[driver] {
			t.Log(name)
			a.Database = databaseOnPool(t, driver, construct(a.url()))
			d := openDuo(c, a, b, func(c *Config) { c.Receipts = 24 * time.Hour })
			require.NoError(t, d.transfer(limited(t), 1))
			transfers++
			d.holds(t, transfers, -transfers)
			lost, err := d.Audit(limited(t))
			require.NoError(t, err)
			require.Zero(t, lost)
			require.NoError(t, d.Close(limited(t)))
		}
		require.NotZero(t, transfers)
	})
}

func TestOpenRejectsPoolThatItCannotCopy(t *testing.T) {
	t.Parallel()
	config := orPanic(pgxpool.ParseConfig("postgres://" + reserveAddress(t)))
	changed := orPanic(pgxpool.NewWithConfig(t.Context(), config))
	defer changed.Close()
	config.HealthCheckPeriod = 0
	for _, pool := range []*pgxpool.Pool{changed, new(pgxpool.Pool)} {
		wrapped := databaseOnPool(t, "pgx", stdlib.OpenDBFromPool(pool))
		for _, db := range []Database{PostgreSQL(1, pool), wrapped} {
			_, err := Open(limited(t), Config{Cluster: "shop", Databases: []Database{db}})
			require.ErrorContains(t, err, "cannot copy the pool")
		}
	}
}

func TestOpenTellsOutageFromMistakeWithConnect2(t *testing.T) {
	t.Parallel()
	c, a, b := newAccounts(t, "pgx", prepares)
	open := func(parameter string) (*Client, error) {
		db := databaseOnPool(t, "pgx", stdlib.OpenDB2(a.url(parameter), stdlib.Options2{}))
		config := Config{
			Cluster: c.name, Databases: []Database{db, b.Database}, Log: c.logger, allowUnsynced: true,
		}
		longTimeouts(&config)
		return Open(limited(t), config)
	}
	_, err := open("connect_timeout=soon")
	require.ErrorContains(t, err, "invalid connect_timeout")
	client, err := open("target_session_attrs=standby") // no host fits, as during a failover
	require.NoError(t, err)
	require.NoError(t, client.Close(limited(t)))
}
