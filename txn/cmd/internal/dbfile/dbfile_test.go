package dbfile

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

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
