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

// connectToSilentServer returns a connection whose server responds only to the login, and a channel
// with the lifetime of each cancel request.
func connectToSilentServer(t *testing.T) (pgxConn, <-chan time.Duration) {
	t.Helper()
	lifetimes := make(chan time.Duration, 8)
	config, err := pgx.ParseConfig("postgres://app@127.0.0.1/shop?sslmode=disable")
	require.NoError(t, err)
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			begun, backend := time.Now(), pgproto3.NewBackend(server, server)
			first, _ := backend.ReceiveStartupMessage()
			if _, isLogin := first.(*pgproto3.StartupMessage); isLogin {
				backend.Send(&pgproto3.AuthenticationOk{})
				backend.Send(&pgproto3.BackendKeyData{ProcessID: 1, SecretKey: []byte{1, 2, 3, 4}})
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
	return pgxConn{conn: conn}, lifetimes
}

func TestCancelRequestOutlastsInterruptedCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, lifetimes := connectToSilentServer(t)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun := time.Now()
		_, err := conn.query(ctx, "commit")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Second+cancelWait, time.Since(begun))

		time.Sleep(time.Minute)
		require.NotEmpty(t, lifetimes)
		for len(lifetimes) > 0 {
			require.Equal(t, 15*time.Second, <-lifetimes)
		}
	})
}

// TestInterruptedRoleSwitchClosesWithoutAwaitingCancel: a cancel request on the open connection
// could hit the query that restores the role, and a pooler would pass that session on.
func TestInterruptedRoleSwitchClosesWithoutAwaitingCancel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, _ := connectToSilentServer(t)
		defer time.Sleep(time.Minute) // the cancel request of close must end in the bubble
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		begun := time.Now()
		_, err := conn.queryAs(ctx, roleSwitch{}, "commit prepared 'x'")
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, time.Second, time.Since(begun))
	})
}
