package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"

	"paxoscommit/txn/internal/sqlconn"

	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

// closeIdleConnections fills a pool, and has the server close all connections with its name.
func closeIdleConnections(t *testing.T, d *duo, pool *sql.DB) {
	const idle = 12
	pool.SetMaxIdleConns(2 * idle)
	var conns []*sql.Conn
	for range idle {
		conn, err := sqlconn.LiveConn(limited(t), pool)
		require.NoError(t, err)
		_, err = conn.ExecContext(limited(t), "set application_name = doomed")
		require.NoError(t, err)
		conns = append(conns, conn)
	}
	d.a.admin(t, "select pg_terminate_backend(pid, 60000) from pg_stat_activity "+
		"where application_name = 'doomed' and datname = current_database()")
	for _, conn := range conns {
		require.NoError(t, conn.Close())
	}
}

func TestLibPQSkipsClosedIdleConnections(t *testing.T) {
	t.Parallel()
	d := newDuo(t, "postgres", prepares)
	require.NoError(t, d.transfer(limited(t), 1))
	closeIdleConnections(t, d, d.a.pool)
	require.NoError(t, d.transfer(limited(t), 1))

	// Open, View and a Begin that needs an ID range all take their connection as recovery does.
	pool, err := sql.Open("postgres", d.a.url())
	require.NoError(t, err)
	defer pool.Close()
	recovery := sqlconn.NewRecovery(pool, nil)
	defer recovery.Close()
	for _, closed := range []string{"the idle connections", "also the reserved one"} {
		closeIdleConnections(t, d, pool)
		lease, err := recovery.Acquire(limited(t))
		require.NoError(t, err)
		_, err = lease.ExecContext(limited(t), "set application_name = doomed")
		recovery.Release(lease, false)
		require.NoError(t, err, closed)
	}
}

// opaqueConnector wraps connections without a method Raw, as some tracing drivers do.
type opaqueConnector struct{ driver.Connector }

func (c opaqueConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	return struct{ driver.Conn }{conn}, err
}

func TestErrorForWrappedDriverHasRemedy(t *testing.T) {
	t.Parallel()
	connector, err := pq.NewConnector(newAccount(t, 1, "postgres").url())
	require.NoError(t, err)
	pool := sql.OpenDB(opaqueConnector{connector})
	defer pool.Close()
	_, err = Open(limited(t), Config{
		Cluster: "shop", Databases: []Database{LibPQ(1, pool, pq.SetNoticeHandler)},
	})
	require.ErrorContains(t, err, "pass an unwrapped pool")
}
