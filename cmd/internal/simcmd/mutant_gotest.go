package simcmd

import (
	"bytes"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paxoscommit/internal/cli"
)

// These match what replay prints when it diverges from a schedule.
var (
	skippedLine     = regexp.MustCompile(`(?m)^replay diverged at line (\d+)`)
	missedMilestone = regexp.MustCompile(`(?m)^milestone (\S+) was not reached`)
)

// relax edits the Go test in a text so that it passes without the mutant, and reports whether it
// succeeded. It replays the schedule in the original program, and makes optional whatever cannot
// happen there. The mutant process cannot work that out alone, because a step that only the bug
// enables may violate nothing until later. Without a mutant or a test, the text is unchanged.
func (m *MutantFlags) relax(text string) (relaxed string, passes bool) {
	before, rest, found := strings.Cut(text, "fuzz.Regress(t, `\n")
	schedule, after, ends := strings.Cut(rest, "`")
	if m.original == "" || !found || !ends {
		return text, false
	}
	lines := strings.Split(schedule, "\n")
	for demands := len(lines); demands > 0; demands-- { // each round relaxes at least one line
		code, stdout := m.replayOriginal(strings.Join(lines, "\n"))
		if code == cli.ExitHolds {
			return before + "fuzz.Regress(t, `\n" + strings.Join(lines, "\n") + "`" + after, true
		}
		skipped, missed := skippedLine.FindAllStringSubmatch(stdout, -1),
			missedMilestone.FindAllStringSubmatch(stdout, -1)
		if code != cli.ExitUnknown || len(skipped)+len(missed) == 0 {
			return text, false
		}
		for _, found := range skipped {
			if i, err := strconv.Atoi(found[1]); err == nil && i <= len(lines) {
				lines[i-1] = "? " + lines[i-1]
			}
		}
		lines = slices.DeleteFunc(lines, func(line string) bool {
			return slices.ContainsFunc(missed, func(m []string) bool { return line == "reach "+m[1] })
		})
	}
	return text, false
}

// replayOriginal replays a schedule in the unmutated program.
func (m *MutantFlags) replayOriginal(schedule string) (code int, stdout string) {
	replay := exec.Command(m.original, "replay", "-")
	replay.Stdin = strings.NewReader(schedule)
	out, err := replay.Output()
	if replay.ProcessState == nil {
		return cli.ExitUsage, err.Error()
	}
	return replay.ProcessState.ExitCode(), string(out)
}

// finishTest relaxes and tags the test in b, and appends a note if it passes without the mutant.
func (m *MutantFlags) finishTest(b *bytes.Buffer) {
	relaxed, passes := m.relax(b.String())
	b.Reset()
	b.WriteString(m.active().Tag(relaxed))
	if passes {
		fmt.Fprintf(b, "The test passes without the mutant. To see it fail: "+
			"git apply fuzz/mutants/%s.diff\n", m.ID)
	}
}
