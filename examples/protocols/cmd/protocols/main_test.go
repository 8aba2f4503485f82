package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"paxoscommit/fuzz"
	"paxoscommit/harness"
)

func TestCommandOpensTheCounterexamplesOfAllExamples(t *testing.T) {
	files, _ := filepath.Glob("../../bench/witnesses/*.schedule")
	if len(files) == 0 {
		t.Fatal("no counterexamples found")
	}
	known := append(examples(), fuzz.Protocols()...)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte("\nprotocol paxos-commit-keep")) {
			continue // only the benchmark has these variants of a built-in protocol
		}
		if _, err := harness.ParseSchedule(file, bytes.NewReader(text), known); err != nil {
			t.Error(err)
		}
	}
}
