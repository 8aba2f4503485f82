//go:build unix

package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOutputOfEarlierRunIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, file := range []string{"bank.log", "bank.jsonl"} {
		require.NoError(t, os.WriteFile(file, []byte("an earlier run"), 0o600))
		require.NoError(t, setAside(file))
		require.NoFileExists(t, file)
	}
	require.FileExists(t, "bank-2.log")
	require.FileExists(t, "bank-2.jsonl")
}
