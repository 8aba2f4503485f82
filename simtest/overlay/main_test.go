package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDownloadedToolchainGetsAdvice(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	require.NoError(t, err)
	t.Setenv("GOMODCACHE", filepath.Dir(strings.TrimSpace(string(root))))
	_, err = write(t.TempDir())
	require.ErrorContains(t, err, "GOTOOLCHAIN=local")
	require.NoError(t, checkReplaceable("/home/go/pkg/modern", "go1.26.1", "/home/go/pkg/mod"))
}
