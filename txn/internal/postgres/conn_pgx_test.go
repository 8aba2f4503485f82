package postgres

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"
)

// TestCancelRequestOutlastsInterruptedCall: the server accepts one login, and then never responds.
func TestCancelRequestOutlastsInterruptedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lifetimes := make(chan time.Duration, 8) // of the cancel requests
		config, err := pgx.ParseConfig("postgres://app@127.0.0.1/shop?sslmode=disable")
		require.NoError(t, err)
		config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go func() {
				begun, backend := time.Now(), pgproto3.NewBackend(server, server)
				first, _ := backend.ReceiveStartupMessage()
				if _, isLogin := first.(*pgproto3.StartupMessage); isLogin {
					backend.Send(&pgproto3.AuthenticationOk{})
					backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
					_ = backend.Flush()
				} else {
					defer func() { lifetimes <- time.Since(begun) }()
				}
				_, _ = io.Copy(io.Discard, server)
			}()
			return client, nil
		}
		conn, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun := time.Now()
		_, err = pgxConn{conn: conn}.query(ctx, "commit")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Second+cancelTime, time.Since(begun))

		time.Sleep(time.Minute)
		require.NotEmpty(t, lifetimes)
		for len(lifetimes) > 0 {
			require.Equal(t, 15*time.Second, <-lifetimes)
		}
	})
}
