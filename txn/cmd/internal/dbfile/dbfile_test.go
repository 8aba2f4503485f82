package dbfile

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/require"
)

func TestFileAboveTheLimitIsRefused(t *testing.T) {
	const line = "\n1 postgres://app@db.invalid/shop"
	file := filepath.Join(t.TempDir(), "databases")
	text := strings.Repeat("#", maxFileBytes-len(line)) + line
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	all, err := Read(t.Context(), file)
	require.NoError(t, err)
	require.Len(t, all, 1)
	all[0].Pool.Close()

	require.NoError(t, os.Truncate(file, maxFileBytes+1))
	_, err = Read(t.Context(), file)
	require.ErrorContains(t, err, "databases is larger than 16 MB")
}

// A database that rejects a login has responded, so the operator must not look for a frozen one.
func TestOnlyTimeoutIsExplainedAsNoResponse(t *testing.T) {
	timeout := fmt.Errorf("ping: %w", context.DeadlineExceeded)
	require.ErrorContains(t, ExplainTimeout(timeout), "no response in time")
	require.ErrorIs(t, ExplainTimeout(timeout), timeout)

	for _, err := range []error{errors.New("access denied"), context.Canceled} {
		require.Equal(t, err, ExplainTimeout(err))
	}
}

// No dial meets this timeout. The server hangs up, which only a client that has dialed can notice.
func TestUntimedConnectorIgnoresDialTimeout(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer socket.Close()
	go func() {
		if conn, err := socket.Accept(); err == nil {
			conn.Close()
		}
	}()
	db, err := parseDatabase(t.Context(), fmt.Sprintf("1 app@tcp(%s)/?timeout=1ns", socket.Addr()))
	require.NoError(t, err)
	defer db.DB.Close()
	_, err = db.Untimed[0].Connect(t.Context())
	require.ErrorIs(t, err, mysql.ErrInvalidConn)
}
