package main

import (
	"cmp"
	"fmt"
	"strings"

	"paxoscommit/fuzz/mutants/mechanical/probe"
)

// parseReasons returns the recorded finding of each mutant that has one.
func parseReasons(text string) (map[string]string, error) {
	findings := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		switch cells := strings.Split(strings.TrimSpace(line), "\t"); {
		case cells[0] == "" || cells[0][0] == '#': // a blank line or a comment
		case len(cells) != 3:
			return nil, fmt.Errorf("reasons.tsv:%d: want a mutant, a finding and a reason, with tabs", i+1)
		default:
			findings[cells[0]] = cells[1]
		}
	}
	return findings, nil
}

// score counts the mutants of one subject.
type score struct {
	recorded map[string]string

	mutants, killed, reported, explored, unexplained int
}

// count adds a mutant. If its finding is not the recorded one, count returns a line that says so.
func (s *score) count(name string, r *probe.Result, originalNotes string) string {
	s.mutants++
	findings := r.Disagreements
	switch {
	case r.Killed:
		s.killed++
	case r.Notes != originalNotes:
		s.reported++
		findings = append(findings, "reported")
	default:
		findings = append(findings, "survives")
	}
	if r.Explored {
		s.explored++
	}
	finding := strings.Join(findings, ", ")
	if finding == s.recorded[name] {
		return ""
	}
	s.unexplained++
	return fmt.Sprintf("%s\t%s\trecorded: %s", name, cmp.Or(finding, "killed"),
		cmp.Or(s.recorded[name], "nothing"))
}

func (s *score) String() string {
	return fmt.Sprintf("%d mutants: Check kills %d, reports %d and passes %d; explore kills %d",
		s.mutants, s.killed, s.reported, s.mutants-s.killed-s.reported, s.explored)
}
