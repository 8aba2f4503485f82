package fuzz

import (
	"os"
	"path/filepath"
	"testing"

	"paxoscommit/harness"
)

// saveArtifact saves the schedule of a failure among the artifacts of a test. Go 1.25 has no artifacts.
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
