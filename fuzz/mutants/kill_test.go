package mutants

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/fuzz"

	"github.com/stretchr/testify/require"
)

var (
	hunt   = flag.Int("hunt", 0, "hunt one planted bug in so many; 0 hunts none")
	which  = flag.Int("which", 0, "which one of so many; a greater number begins anew")
	native = flag.Bool("native", false, "hunt by go test -fuzz, instead of by a campaign")
)

// mostRuns is within how many runs a bug must be caught. A control must stay silent for a tenth.
const mostRuns = 2_000_000

// TestHunt shows that the checkers find bugs: it builds the program with each planted bug, and
// makes random runs until a property breaks that the bug's diff names.
func TestHunt(t *testing.T) {
	if *hunt == 0 {
		t.Skip("make canary hunts the planted bugs")
	}
	root, err := Root(t.Context())
	require.NoError(t, err)
	list, err := List()
	require.NoError(t, err)
	selected := 0
	defer func() { require.NotZero(t, selected, "-run, -hunt and -which select no mutant") }()
	for i, m := range list {
		if i%*hunt != *which%*hunt {
			continue
		}
		t.Run(m.ID, func(t *testing.T) {
			selected++
			t.Parallel()
			h := hunter{t, &m, root, t.TempDir(), mostRuns}
			if m.Control {
				h.runs /= 10
			}
			find := h.campaign
			if *native {
				find = h.fuzz
			}
			switch property := find(); {
			case m.Control:
				require.Empty(t, property, "a change that the protocol allows is accused")
			case property == "":
				t.Fatalf("%s survived %d runs", m.Title, h.runs)
			default:
				p, err := checker.ParseProperty(property)
				require.NoError(t, err)
				require.Contains(t, m.CaughtBy, p)
			}
		})
	}
}

// A hunter looks for one planted bug.
type hunter struct {
	*testing.T
	bug       *Mutant
	root, dir string
	runs      int
}

// command runs a program, and returns what that prints and its exit code: 0 if all is well, 1 if it
// found a violation, and 3 if it is not sure. Any other one ends the test.
func (h *hunter) command(stdin, dir, program string, args ...string) (text string, code int) {
	h.Helper()
	cmd := exec.CommandContext(h.Context(), program, args...)
	cmd.Dir, cmd.Stdin = dir, strings.NewReader(stdin)
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	code = cmd.ProcessState.ExitCode()
	if exit := (*exec.ExitError)(nil); !errors.As(err, &exit) || code != 1 && code != 3 {
		require.NoError(h, err, "%s\n%s%s", cmd, out, problems.Bytes())
	}
	return string(out), code
}

// campaign returns the property that a campaign sees broken, or "". It also proves what a user
// gets.
func (h *hunter) campaign() (property string) {
	program, err := h.bug.Build(h.Context(), h.root, h.dir, "./cmd/paxoscommit")
	require.NoError(h, err)
	saved := program + ".schedule"
	out, code := h.command("", h.dir, program, append([]string{
		"fuzz", "--workers", "1", "--protocol", h.bug.Protocol, "--runs", strconv.Itoa(h.runs),
		"--save", saved,
	}, h.bug.With...)...)
	result, _, _ := strings.Cut(out, "\n")
	if code == 0 {
		h.Logf("%s: %s: %s", h.bug.ID, result, h.bug.Title)
		return ""
	}
	text, err := os.ReadFile(saved)
	require.NoError(h, err)
	head, actions, _ := strings.Cut(string(text), "\nexpect ")
	property, actions, _ = strings.Cut(actions, "\n")
	h.prove(program, saved, head, property, actions)
	h.Logf("%s: %s; %d actions: %s", h.bug.ID, result, strings.Count(actions, "\n")-1, h.bug.Title)
	if h.bug.Explore != nil {
		explore := append([]string{"explore", "--protocol", h.bug.Protocol}, h.bug.Explore...)
		out, code := h.command("", h.dir, program, explore...)
		require.Equal(h, 1, code, "exploration does not see it: %s", out)
	}
	return property
}

// prove holds against the bug what a user gets of it: the schedule breaks the property, no action
// can be left out, and the printed test fails with the bug and passes without it.
func (h *hunter) prove(program, saved, head, property, actions string) {
	breaks := func(actions string) bool {
		schedule := head + "\nexpect " + property + "\n" + actions
		out, _ := h.command(schedule, h.dir, program, "replay", "-")
		return strings.HasPrefix(out, "Violated: "+property+" ")
	}
	require.True(h, breaks(actions), "the schedule does not replay")
	lines := strings.SplitAfter(strings.TrimSuffix(actions, "end\n"), "\n")
	for i, line := range lines[:len(lines)-1] {
		rest := strings.Join(lines[:i], "") + strings.Join(lines[i+1:], "")
		require.False(h, breaks(rest+"end\n"), "the schedule needs no %s", line)
	}
	printed, _ := h.command("", h.dir, program, "minimize", "--test", saved)
	_, test, _ := strings.Cut(printed, "fuzz.Regress(t, `\n")
	test, _, _ = strings.Cut(test, "`")
	_, code := h.command(test, h.dir, program, "replay", "-")
	require.Equal(h, 1, code, "the printed test passes with the bug:\n%s", printed)
	fuzz.Regress(quiet{h}, test)
}

// quiet is a test without a log, so that a hunt prints one line for each mutant.
type quiet struct{ testing.TB }

func (quiet) Logf(string, ...any) {}

var (
	targets = map[string]string{
		"paxos-commit": "FuzzPaxosCommit", "faster-paxos-commit": "FuzzFasterPaxosCommit",
		"replicated-2pc": "FuzzReplicated", "2pc": "FuzzTwoPhase", "3pc": "FuzzThreePhase",
		"3pc-course": "FuzzThreePhaseCourse", "last-resource": "FuzzLastResource",
		"faster-paxos-commit-keep1": "FuzzServerEviction",
		"faster-paxos-commit-keep3": "FuzzServerProtocol",
	}
	brokenProperty = regexp.MustCompile(`(?m)^ *\S+\.go:\d+: (\w+) at step \d+: `)
)

// fuzz returns the property that go test -fuzz sees broken, or "". It begins with the seeds of the
// target and an empty cache.
func (h *hunter) fuzz() (property string) {
	overlay, err := h.bug.Overlay(h.root, h.dir)
	require.NoError(h, err)
	target, test := targets[h.bug.Protocol], filepath.Join(h.dir, "fuzz.test")
	h.command("", h.root, "go", "test", "-c", "-fuzz", target, "-overlay", overlay, "-o", test,
		"./fuzz")
	out, code := h.command("", h.dir, test, "-test.run=^$", "-test.fuzz=^"+target+"$",
		fmt.Sprintf("-test.fuzztime=%dx", h.runs/fuzz.RunsOfInput), "-test.fuzzcachedir=cache")
	if code == 0 {
		return ""
	}
	broken := brokenProperty.FindStringSubmatch(out)
	require.NotNil(h, broken, "go test -fuzz failed by itself: %s", out)
	h.Logf("%s: %s: %s", h.bug.ID, broken[1], h.bug.Title)
	return broken[1]
}
