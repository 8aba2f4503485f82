package dbfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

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

// pgx gives each host the whole timeout, so two frozen hosts delay the login at a third one twice.
func TestConnectTimeCoversEveryHost(t *testing.T) {
	for address, want := range map[string]time.Duration{
		"postgres://app@a.invalid/shop?connect_timeout=7&sslmode=prefer":      7 * time.Second,
		"postgres://app@a.invalid,b.invalid,c.invalid/shop?connect_timeout=7": 21 * time.Second,
		"app@tcp(a.invalid:3306)/?timeout=7s":                                 7 * time.Second,
	} {
		db, err := parseDatabase(t.Context(), "1 "+address)
		require.NoError(t, err)
		require.NoError(t, db.DB.Close())
		if db.Pool != nil {
			db.Pool.Close()
		}
		require.Equal(t, want, db.ConnectTime, address)
	}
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
