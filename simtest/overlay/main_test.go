package main

import (
	"bytes"
	"fmt"
	"maps"
	"os"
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
	require.NoError(t, checkReplaceable("/home/go/pkg/modern", "go1.27.1", "/home/go/pkg/mod"))
}

func TestPatchThatDoesNotApplyIsNamed(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	require.NoError(t, err)
	_, err = patchedFiles(filepath.Join(strings.TrimSpace(string(root)), "src"), "this Go")
	require.NoError(t, err)

	src := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(src, "runtime"), 0o777))
	for _, n := range []int{0, 2} {
		text := strings.Repeat("\twaitReasonSyncCondWait: true,\n", n)
		require.NoError(t, os.WriteFile(filepath.Join(src, "runtime/runtime2.go"), []byte(text), 0o666))
		_, err = patchedFiles(src, "go1.27.99")
		require.ErrorContains(t, err, fmt.Sprintf("runtime/runtime2.go of go1.27.99: %d lines match", n))
		require.ErrorContains(t, err, supported)
	}
}

func TestFailureStopsGoCommand(t *testing.T) {
	argument, err := exec.Command("go", "run", ".", "main.go/not-a-directory").Output()
	require.Error(t, err)
	text, err := exec.Command("go", "list", "-overlay", strings.TrimSpace(string(argument))).
		CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(text), "overlay-failed")
}

// A renamed parameter would break the build of package os if the patches were applied.
func TestOverlayLeavesUnknownPackageOSAlone(t *testing.T) {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	require.NoError(t, err)
	original := filepath.Join(strings.TrimSpace(string(root)), "src")
	want, err := patchedFiles(original, "this Go")
	require.NoError(t, err)
	require.Contains(t, want, "os/simtest.go")

	altered := t.TempDir()
	for name := range want {
		text, _ := os.ReadFile(filepath.Join(original, name)) // an added file has no original
		if name == "os/root.go" {
			text = bytes.ReplaceAll(text, []byte("newname"), []byte("target"))
		}
		require.NoError(t, os.MkdirAll(filepath.Join(altered, filepath.Dir(name)), 0o777))
		require.NoError(t, os.WriteFile(filepath.Join(altered, name), text, 0o666))
	}
	got, err := patchedFiles(altered, "another Go")
	require.NoError(t, err)
	maps.DeleteFunc(want, func(name, _ string) bool { return strings.HasPrefix(name, "os/") })
	require.True(t, maps.Equal(want, got))
}

// Only stages that use the Go of these containers run tests with the overlay.
func TestSupportedReleaseIsThatOfCI(t *testing.T) {
	image := "golang:" + strings.TrimPrefix(supported, "Go ") + "-bookworm # .ci/run"
	for name, want := range map[string]string{
		".github/workflows/gate.yml":        image,
		".github/workflows/nightly.yml":     image,
		"docs/testing/simtest-reference.md": "It accepts only " + supported + ".",
	} {
		text, err := os.ReadFile(filepath.Join("../..", name))
		require.NoError(t, err)
		require.True(t, strings.Contains(string(text), want), "%s lacks %q", name, want)
	}
}
