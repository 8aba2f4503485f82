package simcmd

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"paxoscommit/checker"
	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

// timings matches the lines that vary between runs, and the one that merge omits.
var timings = regexp.MustCompile(`(?m)^  (seconds|runs/s|steps/s|histories) .*\n| in \d+\.\d s$`)

// partsOf runs a campaign in n parts, and returns the lines that they print.
func partsOf(t *testing.T, code, n int, args ...string) []string {
	t.Helper()
	lines := make([]string, n)
	for k := range n {
		part := campaignPart{uint64(k), uint64(n)}
		got, stdout, stderr := app.Run("", append(args, "--part", part.String())...)
		require.LessOrEqual(t, got, code, stderr)
		require.Equal(t, 1, strings.Count(stdout, "\n"), stdout)
		lines[k] = stdout
	}
	return lines
}

// Parts may come in any order, twice, and mixed with other log lines.
func TestMergeMatchesSingleMachine(t *testing.T) {
	args := []string{"fuzz", "--runs", "1001", "--first", "7", "--rms", "2"}
	_, want, _ := app.Run("", args...)
	p := partsOf(t, cli.ExitHolds, 3, args...)
	log := p[2] + "a line of a log\n" + p[0] + p[1][:40] + "\n" + p[1] + p[2]
	code, stdout, stderr := app.Run(log, "merge", "-")
	require.Equal(t, cli.ExitHolds, code, stderr)
	require.Equal(t, timings.ReplaceAllString(want, ""), timings.ReplaceAllString(stdout, ""))
	require.Contains(t, stdout, " in 3 parts\n")

	whole := object(t, cli.ExitHolds, args...)
	code, stdout, stderr = app.Run(log, "merge", "--json", "-")
	require.Equal(t, cli.ExitHolds, code, stderr)
	require.Contains(t, stdout, `"digest":"`+whole["digest"].(string)+`"`)
}

// The lowest failing run is reported and saved, whatever later parts have found.
func TestMergeReportsLowestFailingRun(t *testing.T) {
	t.Chdir(t.TempDir())
	args := []string{"fuzz", "--protocol", "2pc", "--runs", "2000", "--seed", "3"}
	for _, more := range [][]string{nil, {"--keep-going"}} {
		args := append(args, more...)
		want := app.Exits(t, cli.ExitViolated, "", args...)
		p := partsOf(t, cli.ExitViolated, 4, args...)
		files, err := filepath.Glob("*.schedule")
		require.NoError(t, err)
		require.Len(t, files, 1, "parts save nothing")
		text := clitest.ReadFile(t, files[0])
		require.NoError(t, os.Remove(files[0]))
		stdout := app.Exits(t, cli.ExitViolated, strings.Join(p, ""), "merge", "-")
		require.Equal(t, timings.ReplaceAllString(want, ""), timings.ReplaceAllString(stdout, ""))
		saved := clitest.ReadFile(t, files[0])
		require.Equal(t, text, saved)
	}
}

// A part that was interrupted twice still has the failure from before the first interrupt.
func TestMergeKeepsViolationOfInterruptedPart(t *testing.T) {
	t.Chdir(t.TempDir())
	p := partsOf(t, cli.ExitViolated, 1, "fuzz", "--protocol", "2pc", "--runs", "2000")[0]
	first := strings.Replace(p, `"ended":true`, `"ended":false`, 1)
	second := regexp.MustCompile(`"failed":\d+`).ReplaceAllString(first, `"failed":null`)
	second = strings.Replace(second, `"Violations":1`, `"Violations":0`, 1)
	require.NotEqual(t, first, second)
	code, stdout, stderr := app.Run(first+second, "merge", "-")
	require.Equal(t, cli.ExitViolated, code, stderr)
	require.Contains(t, stdout, "Violated: NonBlocking, in run ")
	require.Contains(t, stderr, "interrupted: 0")
}

func TestMergeRejectsInconsistentParts(t *testing.T) {
	p := partsOf(t, cli.ExitHolds, 4, "fuzz", "--runs", "40")
	other := partsOf(t, cli.ExitHolds, 4, "fuzz", "--runs", "40", "--seed", "2")
	interrupted := strings.Replace(p[3], `"ended":true`, `"ended":false`, 1)
	digest := regexp.MustCompile(`"Digest":\d+`)
	for _, c := range []struct {
		name  string
		lines []string
		code  int
		want  string
	}{
		{
			"two missing",
			[]string{p[2], p[0]},
			cli.ExitUnknown,
			"unknown: of 4 parts these are missing or were interrupted: 1,3",
		},
		{
			"interrupted", []string{p[0], p[1], p[2], interrupted}, cli.ExitUnknown, "interrupted: 3",
		},
		{
			"nothing",
			[]string{"Holds: no violation\n"},
			cli.ExitUsage,
			"-: no output of fuzz --part found",
		},
		{
			"half a line",
			[]string{"a line of a log\n", p[0][:40], "\n", p[1][:50]},
			cli.ExitUsage,
			"-:2: truncated or corrupt output of fuzz --part",
		},
		{
			"a violation without its run",
			[]string{p[0], strings.Replace(p[1], `"Violations":0`, `"Violations":5`, 1), p[2], p[3]},
			cli.ExitUsage,
			"-:2: truncated or corrupt output of fuzz --part",
		},
		{
			"no report",
			[]string{p[0], regexp.MustCompile(`"report":.*`).ReplaceAllString(p[1], `"report":null}`)},
			cli.ExitUsage,
			"-:2: truncated or corrupt output of fuzz --part",
		},
		{
			"two campaigns",
			[]string{p[0], other[1]},
			cli.ExitUsage,
			"part 1/4 belongs to another campaign than part 0/4",
		},
		{
			"two versions",
			[]string{p[0], strings.Replace(p[1], `"program":"`, `"program":"old `, 1)},
			cli.ExitUsage, "part 1/4 was run by another version than part 0/4: old ",
		},
		{
			"a newer version",
			[]string{p[0], strings.Replace(p[1], `"version":1`, `"version":2`, 1)},
			cli.ExitUsage,
			"-:2: the part was written by a newer version of this program: " + cli.Version(),
		},
		{
			"two cuts",
			[]string{p[0], strings.Replace(p[1], `"1/4"`, `"1/5"`, 1)},
			cli.ExitUsage,
			"part 1/5 is not one of 4 parts",
		},
		{
			"two results",
			[]string{p[0], digest.ReplaceAllString(p[0], `"Digest":5`)},
			cli.ExitUsage,
			"part 0/4 ran twice, with digests",
		},
		{
			"a mutant",
			[]string{strings.Replace(p[0], `["`, `["--planted=A03","`, 1)},
			cli.ExitUsage,
			`--mutant must be that of the parts, "A03", not ""`,
		},
	} {
		code, stdout, stderr := app.Run(strings.Join(c.lines, ""), "merge", "-")
		require.Equal(t, c.code, code, c.name)
		require.Contains(t, stderr, c.want, c.name)
		require.Equal(t, 1, strings.Count(stderr, "\n"), stderr)
		require.Equal(t, strings.Contains(c.want, "interrupted"),
			strings.HasPrefix(stdout, "Unknown: no violation"))
		require.NotContains(t, stdout, "digest")
	}
}

// Tools such as kubectl change the lines that they pass on. No part may be lost because of that.
func TestMergeReadsReformattedParts(t *testing.T) {
	p := partsOf(t, cli.ExitHolds, 2, "fuzz", "--runs", "20")
	var indented bytes.Buffer
	require.NoError(t, json.Indent(&indented, []byte(p[0]), "", "  "))
	var fields map[string]any
	require.NoError(t, json.Unmarshal([]byte(p[0]), &fields))
	sorted, err := json.MarshalIndent(fields, "", "    ")
	require.NoError(t, err)
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write([]byte(p[0]))
	require.NoError(t, errors.Join(err, w.Close()))
	wide := func(order binary.AppendByteOrder) string {
		var b []byte
		for _, unit := range utf16.Encode([]rune("\ufeff" + p[0])) {
			b = order.AppendUint16(b, unit)
		}
		return string(b)
	}
	dir := t.TempDir()
	good := filepath.Join(dir, "good")
	require.NoError(t, os.WriteFile(good, []byte(p[1]), 0o600))
	for name, text := range map[string]string{
		"byte-order mark": "\ufeff" + p[0], "UTF-16": wide(binary.LittleEndian),
		"UTF-16, big end first": wide(binary.BigEndian), "indented": indented.String(),
		"fields sorted": string(sorted), "gzip": packed.String(),
		"carriage return": p[0][:len(p[0])-1] + "\r\n",
		"kubectl":         "[pod/fuzz-0-x7x/fuzz] 2026-12-21T09:08:07.123456789Z " + p[0],
	} {
		file := filepath.Join(dir, "part")
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, _, stderr := app.Run("", "merge", good, file)
		require.Equal(t, cli.ExitHolds, code, name)
		require.Empty(t, stderr, name)
	}
	empty := filepath.Join(dir, "empty")
	require.NoError(t, os.WriteFile(empty, nil, 0o600))
	code, _, stderr := app.Run("", "merge", good, empty)
	require.Equal(t, cli.ExitUnknown, code)
	require.Contains(t, stderr, empty+": no output of fuzz --part")
}

// Parts of an older version can be merged. That version is needed only to reproduce a failure.
func TestMergeAcceptsPartsOfOlderVersion(t *testing.T) {
	older := func(parts []string) string {
		text := strings.ReplaceAll(strings.Join(parts, ""), `"version":1,`, "")
		return strings.ReplaceAll(text, `"program":"`, `"program":"older `)
	}
	args := []string{"fuzz", "--runs", "20"}
	whole := object(t, cli.ExitHolds, args...)
	code, stdout, stderr := app.Run(older(partsOf(t, cli.ExitHolds, 2, args...)), "merge", "--json",
		"-")
	require.Equal(t, cli.ExitHolds, code, stderr)
	require.Contains(t, stdout, `"digest":"`+whole["digest"].(string)+`"`)

	failed := partsOf(t, cli.ExitViolated, 1, "fuzz", "--protocol", "2pc", "--runs", "2000")
	code, _, stderr = app.Run(older(failed), "merge", "-")
	require.Equal(t, cli.ExitViolated, code)
	require.Regexp(t,
		"run [0-9]+ violated a property: merge with the version that ran it: older ",
		stderr)
}

// Parts store coverage counts by number, so a new coverage point must come last.
func TestMilestonesKeepTheirNumbers(t *testing.T) {
	var names []string
	for m := checker.SawCommit; int(m) < checker.NumMilestones; m++ {
		names = append(names, m.String())
	}
	require.True(t, strings.HasPrefix(strings.Join(names, " "), "commit abort higher-ballot "+
		"free-aborted rescued crash restart death partition lock-conflict read-committed reapplied "+
		"open-answer subset too-late overlap late-rollback switch"), names)
}

// Every run is in one part.
func TestPartsCoverTheCampaign(t *testing.T) {
	c := &fuzzFlags{}
	c.campaign.First = 5
	for runs := range uint64(30) {
		c.campaign.Runs = runs
		for n := uint64(1); n <= 10; n++ {
			next := uint64(5)
			for k := range n {
				first, count := (&campaignPart{k, n}).bounds(&c.campaign)
				require.Equal(t, next, first)
				next += count
			}
			require.Equal(t, 5+runs, next)
		}
	}
}

func TestMergeRefusesHugeInput(t *testing.T) {
	file := filepath.Join(t.TempDir(), "huge.log")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.NoError(t, os.Truncate(file, maxMergeBytes+1))
	code, _, stderr := app.Run("", "merge", file)
	require.Equal(t, cli.ExitUsage, code)
	require.Contains(t, stderr, "huge.log: larger than 256 MB")

	const limit = 1 << 20
	text, err := readAtMost(strings.NewReader(strings.Repeat("x", limit)), limit)
	require.NoError(t, err)
	require.Len(t, text, limit)
	pipe := strings.NewReader(strings.Repeat("x", 2*limit))
	_, err = readAtMost(pipe, limit)
	require.ErrorContains(t, err, "larger than 1 MB")
	require.Positive(t, pipe.Len(), "the rest must stay unread")
}
