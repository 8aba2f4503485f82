package simcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"paxoscommit/harness"

	"github.com/spf13/cobra"
)

// maxLogBytes limits a file that is not itself a schedule, so that a wrong one cannot exhaust
// memory.
const maxLogBytes = 64 << 20

// testChoice is the flag --run: the test whose schedule a command reads from a Go file or a log.
type testChoice struct {
	name     string
	isPasted bool // extract has found the schedule inside another text
}

func (c *testChoice) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.name, "run", "", "the name of a test, if FILE has several")
}

// extract returns the chosen schedule of a text, with the line numbers that it has there. It
// returns a schedule file whole, so that the parser rejects anything after its end.
func (c *testChoice) extract(r io.Reader) (io.Reader, error) {
	text, err := io.ReadAll(io.LimitReader(r, maxLogBytes))
	switch {
	case err != nil:
		return nil, err
	case isScheduleFile(text) && c.name != "":
		return nil, errors.New("a schedule file has no tests: omit --run")
	case isScheduleFile(text):
		return io.MultiReader(bytes.NewReader(text), r), nil
	case len(text) == maxLogBytes:
		return nil, fmt.Errorf("no schedule, and too long for a log: copy the test into a file of "+
			"less than %d MiB", maxLogBytes>>20)
	}
	c.isPasted = true
	all := findSchedules(string(text))
	var names []string
	for _, s := range all {
		if s.name == c.name || (c.name == "" && len(all) == 1) {
			return strings.NewReader(strings.Repeat("\n", s.line-1) + strings.Join(s.lines, "")), nil
		}
		names = append(names, fmt.Sprintf("%s (line %d)", s.name, s.line))
	}
	switch {
	case len(all) == 0:
		return nil, errors.New(`no line begins with "paxoscommit schedule": want a schedule, ` +
			"a test that calls fuzz.Regress, or a log that prints such a test")
	case c.name == "":
		return nil, fmt.Errorf("%d tests: %s; choose one, as in --run %s",
			len(all), strings.Join(names, ", "), all[0].name)
	}
	return nil, fmt.Errorf("no test %.80q: give --run one of %s", c.name, strings.Join(names, ", "))
}

// adapt replaces a pasted schedule with the run in which fuzz.Regress finds a violation. After a
// change of the protocol, the exact replay may pass although the test still fails.
func (c *testChoice) adapt(s *harness.Schedule, notes io.Writer) {
	if !c.isPasted || harness.Replay(s).Violation != nil {
		return
	}
	adapted := harness.Adapt(s)
	if adapted == nil || harness.Replay(adapted).Violation == nil {
		fmt.Fprintln(notes, "note: this schedule violates nothing; confirm a fix with go test, "+
			"which makes further checks")
		return
	}
	*s = *adapted
	fmt.Fprintln(notes, "note: the test was adapted to the current protocol, as in go test")
}

// isScheduleFile reports whether only comments precede a header, or the end of the text.
func isScheduleFile(text []byte) bool {
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) > 0 && line[0] != '#' {
			return isHeader(string(line))
		}
	}
	return true
}

func isHeader(line string) bool {
	rest, ok := strings.CutPrefix(strings.TrimSpace(line), "paxoscommit")
	return ok && strings.HasPrefix(strings.TrimSpace(rest), "schedule")
}

// A pastedSchedule is a schedule inside another text.
type pastedSchedule struct {
	name  string // of its test; the second schedule of TestA is TestA/2
	line  int    // of its header, from 1
	lines []string
}

// findSchedules returns the schedules in Go source or in a log. Each extends from its header to its
// end line, or to the backquote that closes its literal. A log is not valid Go, so go/parser
// cannot find them.
func findSchedules(text string) (all []pastedSchedule) {
	test, counts := "unnamed", map[string]int{}
	at, isInside := 0, false
	for line := range strings.Lines(text) {
		at++
		if !isInside {
			test = cmp.Or(testNamedIn(line), test)
			line = line[strings.LastIndexByte(line, '`')+1:]
			if !isHeader(line) {
				continue
			}
			name := test
			if counts[test]++; counts[test] > 1 {
				name = fmt.Sprintf("%s/%d", test, counts[test])
			}
			all = append(all, pastedSchedule{name: name, line: at})
		}
		line, _, isClosed := strings.Cut(line, "`")
		s := &all[len(all)-1]
		s.lines = append(s.lines, line)
		isInside = !isClosed && strings.TrimSpace(line) != "end"
	}
	return all
}

// testNamedIn returns the function that a line declares, or that go test reports in it, or "". With
// -v, the output of a test precedes its FAIL line.
func testNamedIn(line string) string {
	for _, prefix := range []string{"func ", "--- FAIL: ", "=== RUN ", "=== CONT ", "=== NAME "} {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), prefix); ok {
			name, _, _ := strings.Cut(rest, "(")
			return strings.TrimSpace(name)
		}
	}
	return ""
}
