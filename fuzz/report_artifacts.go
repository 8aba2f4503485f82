package fuzz

import (
	"path/filepath"
	"testing"

	"paxoscommit/harness"
	"paxoscommit/internal/textfile"
)

// failWith ends a test with the report of a failing schedule.
func failWith(t testing.TB, s *harness.Schedule, report string) {
	t.Helper()
	saveArtifact(t, s)
	t.Fatal(withDrawCommand(report, s))
}

// saveArtifact saves a failing schedule in the test's artifact directory, which exists in Go 1.26
// and later.
func saveArtifact(t testing.TB, s *harness.Schedule) {
	t.Helper()
	a, ok := t.(interface{ ArtifactDir() string })
	if !ok || s == nil {
		return
	}
	file := filepath.Join(a.ArtifactDir(), "failure.schedule")
	if _, err := textfile.Write(file, s.AppendText(nil)); err != nil {
		t.Log(err)
	}
}
