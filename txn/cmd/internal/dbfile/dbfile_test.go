package dbfile

import (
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
