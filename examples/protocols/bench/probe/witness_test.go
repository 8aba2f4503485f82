package probe

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxoscommit/fuzz"
	"paxoscommit/harness"
)

// structEdits change the bodies in a schedule, as if it had been written for other structs.
var structEdits = []struct{ name, pattern, replacement string }{
	{"unchanged", `\{`, "{"},
	{"a field added", ` \w+=\w+\}`, "}"},
	{"a field removed", `\{(\w+)=`, "{retries=0 $1="},
	{"a field renamed", `\{(\w+)=`, "{old$1="},
	{"one renamed and one added", `\{\w+=\w+ (\w+)=`, "{old$1="},
	{"one renamed and one removed", `\{(\w+)=`, "{retries=7 old$1="},
}

func eachEdit(t *testing.T, file string, test func(*testing.T, *harness.Schedule)) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for i, e := range structEdits {
		edited := regexp.MustCompile(e.pattern).ReplaceAllString(string(text), e.replacement)
		if i > 0 && edited == string(text) {
			continue
		}
		t.Run(filepath.Base(file)+"/"+e.name, func(t *testing.T) {
			s, err := harness.ParseSchedule(file, strings.NewReader(edited), protocols)
			if err != nil {
				t.Fatal(err)
			}
			test(t, s)
		})
	}
}

func TestWitnessFails(t *testing.T) {
	if *witness == "" {
		t.Skip("run by make bench-bugs")
	}
	eachEdit(t, *witness, func(t *testing.T, s *harness.Schedule) {
		r := harness.Replay(s)
		fmt.Printf("hash %x\n", r.Hash)
		if v := r.Violation; v == nil || v.Property != s.Expect {
			t.Fatalf("the witness does not violate %v: got %v", s.Expect, v)
		}
	})
}

// ofFiveReplicas lists the mutants that also enlarge Raft's group, so that the example cannot
// replay their witnesses. Its variant five-replicas is their control.
var ofFiveReplicas = []string{"keeps-match-index", "stale-append-reply"}

func TestWitnessesPassWithoutTheirBugs(t *testing.T) {
	files, err := filepath.Glob("../witnesses/*.schedule")
	if err != nil || len(files) == 0 {
		t.Fatal("no witnesses", err)
	}
	for _, file := range files {
		if slices.Contains(ofFiveReplicas, strings.TrimSuffix(filepath.Base(file), ".schedule")) {
			continue
		}
		eachEdit(t, file, func(t *testing.T, s *harness.Schedule) {
			if text := s.String(); strings.Contains(text, "\n? ") { // it is a regression test
				fuzz.Regress(t, text, protocols...)
			} else if v := harness.Replay(s).Violation; v != nil {
				t.Error(v)
			}
		})
	}
}
