package docs_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// runStages runs sample stages with the runner of .ci/run, and returns the output and exit code.
func runStages(t *testing.T, script string) string {
	t.Helper()
	return bash(t, "..", `bash -c '
		source .ci/runner.sh
		stage_good() { echo output of good; }
		stage_bad_pipe() { false | true; echo after the failure; }
		stage_absent() { needs no-such-program; echo after the check; }
		`+script+`; finish' 2>&1 && echo exit 0 || echo exit $?`)
}

func TestFailedStageDoesNotStopLaterStages(t *testing.T) {
	out := runStages(t, "run_stages bad-pipe good || echo reported")
	require.NotContains(t, out, "after the failure")
	require.Contains(t, out, "output of good\n")
	require.Contains(t, out, "reported\n")
	require.Regexp(t, `summary\nbad-pipe .* FAILED\ngood .* passed\ntotal .* FAILED\nexit 1\n$`, out)
}

func TestStageThatCannotRunFailsOnlyTheNightlyRun(t *testing.T) {
	const notRun = `summary\nabsent .* NOT RUN: no-such-program is not installed\n`
	out := runStages(t, "run_stages absent")
	require.NotContains(t, out, "after the check")
	require.Regexp(t, notRun+`total .* passed\nexit 0\n$`, out)
	require.Regexp(t, notRun+`total .* FAILED\nexit 1\n$`,
		runStages(t, "require_all=1; run_stages absent"))
	require.Regexp(t, `bad-pipe .* FAILED\ntotal .* FAILED\nexit 1\n$`,
		runStages(t, "run_stages absent bad-pipe"))
}

// TestEveryStageIsRunAndDocumented: a stage that no list names would never run.
func TestEveryStageIsRunAndDocumented(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		return string(text)
	}
	listed := []string{"install"}
	lists := regexp.MustCompile(`(?m)^\w+=\((.*)\)$`)
	for _, list := range lists.FindAllStringSubmatch(read("../.ci/run"), -1) {
		listed = append(listed, strings.Fields(list[1])...)
	}
	var defined []string
	functions := regexp.MustCompile(`(?m)^stage_(\w+)\(\)`)
	for _, f := range functions.FindAllStringSubmatch(read("../.ci/stages.sh"), -1) {
		defined = append(defined, strings.ReplaceAll(f[1], "_", "-"))
	}
	require.ElementsMatch(t, defined, listed)
	for _, stage := range listed {
		require.Contains(t, read("../CONTRIBUTING.md"), "\n| "+stage+" |")
	}
}
