package postgres

import (
	"context"
	"net"
	"testing"
	"time"

	"paxoscommit/internal/simtime"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

func TestRecoveryPoolOfNew2GetsPastSilentHost(t *testing.T) {
	const hosts = "127.0.0.1:1,127.0.0.1:2"
	for _, c := range []struct {
		connString, environment string
		allowedKeys             []string
		want                    time.Duration
	}{
		{connString: "host=127.0.0.1,127.0.0.1 port=1,2", want: recoveryConnectTime},
		{connString: "postgres://" + hosts, want: recoveryConnectTime},
		{connString: "postgresql://u:a?b@" + hosts + "/d?sslmode=disable", want: recoveryConnectTime},
		{
			connString: "postgres://" + hosts, allowedKeys: []string{"host", "port"},
			want: recoveryConnectTime,
		},
		{connString: "postgres://" + hosts + "?connect_timeout=30", want: 30 * time.Second},
		{connString: "postgres://" + hosts + "?connect_timeout=0", want: time.Minute},
		{connString: "postgres://" + hosts, environment: "30", want: 30 * time.Second},
	} {
		t.Setenv("PGCONNECT_TIMEOUT", c.environment)
		require.NoError(t, simtime.Run(t, func(t *testing.T) {
			var options pgxpool.Options
			options.Connection.ConnStringAllowedKeys = c.allowedKeys
			options.Connection.DialFunc = func(ctx context.Context, _, to string) (net.Conn, error) {
				if to == "127.0.0.1:2" {
					return nil, errBroken
				}
				ctx, cancel := context.WithTimeout(ctx, time.Minute) // as TCP gives up
				defer cancel()
				<-ctx.Done()
				return nil, ctx.Err()
			}
			pool, err := pgxpool.New2(t.Context(), c.connString, options)
			require.NoError(t, err)
			defer pool.Close()
			p := NewPgx(1, pool)
			defer p.Close()
			begun := time.Now()
			require.ErrorIs(t, p.Barrier(t.Context()), errBroken, c.connString)
			require.Equal(t, c.want, time.Since(begun), c.connString)
		}))
	}
}
