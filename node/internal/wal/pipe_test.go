//go:build unix

package wal

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestOtherFilesAreLeftAlone: there is a link in the place where a new log is first written, or a
// pipe in the place of the log. Opening the pipe as a log would wait forever.
func TestOtherFilesAreLeftAlone(t *testing.T) {
	dir := t.TempDir()
	other := filepath.Join(t.TempDir(), "other")
	require.NoError(t, os.WriteFile(other, []byte("mine"), 0o666))
	require.NoError(t, os.Symlink(other, filepath.Join(dir, logName+".new")))
	l, _ := open(t, dir)
	require.NoError(t, l.Close())
	text, err := os.ReadFile(other)
	require.NoError(t, err)
	require.Equal(t, "mine", string(text))
	require.NoError(t, os.Remove(filepath.Join(dir, logName)))
	require.NoError(t, syscall.Mkfifo(filepath.Join(dir, logName), 0o666))
	_, err = Open(dir, "rm1", collect(&[]string{}))
	require.ErrorContains(t, err, "is not a regular file")
}
