//go:build darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd

package wal

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// The duplicate stands for the descriptor of a child process that has not called exec yet.
func TestCloseUnlocksDirectoryThatChildShares(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, "test", func([]byte) error { return nil })
	require.NoError(t, err)
	inherited, err := syscall.Dup(int(l.lock.Fd()))
	require.NoError(t, err)
	defer syscall.Close(inherited)
	require.NoError(t, l.Close())

	l, err = Open(dir, "test", func([]byte) error { return nil })
	require.NoError(t, err)
	require.NoError(t, l.Close())
}
