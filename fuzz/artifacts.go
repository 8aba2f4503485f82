package fuzz

import (
	"os"
	"path/filepath"
	"testing"

	"paxoscommit/harness"
)

// saveArtifact saves a failing schedule in the test's artifact directory, which exists in Go 1.26
// and later.
func saveArtifact(t testing.TB, s *harness.Schedule) {
	t.Helper()
	a, ok := t.(interface{ ArtifactDir() string })
	if !ok || s == nil {
		return
	}
	file := filepath.Join(a.ArtifactDir(), "failure.schedule")
	if err := os.WriteFile(file, s.AppendText(nil), 0o666); err != nil {
		t.Log(err)
	}
}
