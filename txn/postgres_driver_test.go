package txn

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"testing"

	"github.com/lib/pq"
	"github.com/stretchr/testify/require"
)

func TestLibPQSkipsClosedIdleConnections(t *testing.T) {
	t.Parallel()
	const idle = 12
	d := newDuo(t, "postgres", prepares)
	require.NoError(t, d.transfer(limited(t), 1))
	d.a.pool.SetMaxIdleConns(2 * idle)
	var conns []*sql.Conn
	for range idle {
		conn, err := d.a.pool.Conn(limited(t))
		require.NoError(t, err)
		_, err = conn.ExecContext(limited(t), "set application_name = doomed")
		require.NoError(t, err)
		conns = append(conns, conn)
	}
	for _, conn := range conns {
		require.NoError(t, conn.Close())
	}
	d.a.admin(t, "select pg_terminate_backend(pid, 60000) from pg_stat_activity "+
		"where application_name = 'doomed'")
	for range idle {
		require.NoError(t, d.transfer(limited(t), 1))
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
