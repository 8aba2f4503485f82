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

// What replay says of a schedule that demands too much.
var (
	skippedLine     = regexp.MustCompile(`(?m)^replay diverged at line (\d+)`)
	missedMilestone = regexp.MustCompile(`(?m)^milestone (\S+) was not reached`)
)

// relax changes the Go test in a text, so that the test passes without the planted bug. It tells
// whether it could. For that it runs the schedule in the program without the bug, and leaves out
// what cannot happen there. The program with the bug cannot know this, because a step that only the
// bug causes may break nothing for a while. Without a planted bug, or a test, the text stays as it
// is.
func (m *MutantFlags) relax(text string) (relaxed string, passes bool) {
	before, rest, found := strings.Cut(text, "fuzz.Regress(t, `\n")
	schedule, after, ends := strings.Cut(rest, "`")
	if m.original == "" || !found || !ends {
		return text, false
	}
	lines := strings.Split(schedule, "\n")
	for demands := len(lines); demands > 0; demands-- { // each time it demands at least one less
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

// replayOriginal replays a schedule in the program without the planted bug.
func (m *MutantFlags) replayOriginal(schedule string) (code int, stdout string) {
	replay := exec.Command(m.original, "replay", "-")
	replay.Stdin = strings.NewReader(schedule)
	out, err := replay.Output()
	if replay.ProcessState == nil {
		return cli.ExitUsage, err.Error()
	}
	return replay.ProcessState.ExitCode(), string(out)
}

// relaxTest mends the test in what was written, and says whether it passes without the planted bug.
func (m *MutantFlags) relaxTest(b *bytes.Buffer) {
	relaxed, passes := m.relax(b.String())
	b.Reset()
	b.WriteString(relaxed)
	if passes {
		fmt.Fprintf(b, "The test passes without the planted bug. To see it fail: "+
			"git apply fuzz/mutants/%s.diff\n", m.ID)
	}
}
