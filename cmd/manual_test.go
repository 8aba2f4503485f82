package cmd

import (
	"flag"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

// TestManual runs the commands in testdata/manual, and compares their output and exit codes with
// the pages. -update rewrites the pages.
func TestManual(t *testing.T) {
	pages, err := filepath.Glob("testdata/manual/*.md")
	require.NoError(t, err)
	require.NotEmpty(t, pages)
	histories, err := filepath.Abs("../checker/history/testdata")
	require.NoError(t, err)
	for _, page := range pages {
		t.Run(strings.TrimSuffix(filepath.Base(page), ".md"), func(t *testing.T) {
			page, err := filepath.Abs(page)
			require.NoError(t, err)
			t.Chdir(t.TempDir())
			require.NoError(t, os.Symlink(histories, "histories"))
			require.NoError(t, os.WriteFile("late-vote.schedule", []byte(lateVote), 0o600))
			require.NoError(t, os.WriteFile("blocks.schedule", []byte(blocking), 0o600))
			_, addresses := clitest.Listen(t) // commands may connect only to these
			for i, address := range strings.Split(addresses, ",") {
				t.Setenv([]string{"ONE", "TWO", "THREE"}[i], address)
			}
			want := clitest.ReadFile(t, page)
			got := render(t, want)
			if *update {
				require.NoError(t, os.WriteFile(page, []byte(got), 0o644))
				return
			}
			wanted := strings.Split(want, "\n")
			for i, line := range strings.Split(got, "\n") {
				require.Less(t, i, len(wanted), "%s lacks %q; run: make generate", page, line)
				require.Equal(t, wanted[i], line, "%s:%d: if the output is right, run: make generate",
					page, i+1)
			}
		})
	}
}

// render returns the text of a page with what its commands print.
func render(t *testing.T, page string) string {
	t.Helper()
	var b strings.Builder
	blank := "" // the blank lines before this one, which may belong to what a command printed
	for line := range strings.Lines(page) {
		command, isCommand := strings.CutPrefix(line, "    $ ")
		switch {
		case line == "\n":
			blank += line
			continue
		case isCommand:
			b.WriteString(blank + line)
			printed := strings.TrimRight(runLine(t, strings.TrimSpace(command)), "\n")
			for line := range strings.Lines(printed) {
				b.WriteString(strings.TrimRight("    "+line, " \n") + "\n")
			}
		case !strings.HasPrefix(line, "    "):
			b.WriteString(blank + line)
		}
		blank = ""
	}
	return b.String()
}

var (
	// commandLine matches a line with paxoscommit. Its groups are the shell's part before that, the
	// arguments, and the shell's part after them.
	commandLine = regexp.MustCompile(`^(?:(.*) \| )?paxoscommit\b ?(.*?)(?: ([|>] .*))?$`)
	shellWord   = regexp.MustCompile(`(?:'[^']*'|[^\s'])+`)
)

// runLine runs a line in a shell, except for paxoscommit, which it runs in this process. It
// returns what the line prints, and after that the exit code with the error, if there is one.
func runLine(t *testing.T, line string) string {
	t.Helper()
	found := commandLine.FindStringSubmatch(line)
	if found == nil {
		return shell(t, line, "")
	}
	args := shellWord.FindAllString(found[2], -1)
	for i := range args {
		args[i] = os.ExpandEnv(strings.ReplaceAll(args[i], "'", ""))
	}
	before := files(t)
	code, stdout, stderr := app.Run(shell(t, found[1], ""), append([]string{}, args...)...)
	stderr = strings.ReplaceAll(stderr, os.Getenv("ONE"), "$ONE")
	if code == cli.ExitUsage {
		require.Empty(t, stdout, "%s: bad usage prints no result", line)
		require.Equal(t, 1, strings.Count(stderr, "\n"), "%s: bad usage is one line: %s", line, stderr)
		require.Equal(t, before, files(t), "%s: bad usage changes no file", line)
	}
	if found[3] != "" {
		stdout = shell(t, "cat "+found[3], stdout)
	}
	notes, failure, failed := strings.Cut("\n"+stderr, "\npaxoscommit: ")
	for note := range strings.Lines(strings.TrimPrefix(notes, "\n")) {
		stdout += "stderr: " + strings.TrimSuffix(note, "\n") + "\n"
	}
	switch {
	case failed:
		stdout += fmt.Sprintf("exit %d: %s", code, failure)
	case code != cli.ExitHolds:
		stdout += fmt.Sprintf("exit %d\n", code)
	}
	return stdout
}

// shell returns what a command line prints, given its standard input.
func shell(t *testing.T, line, stdin string) string {
	t.Helper()
	if line == "" {
		return ""
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s: %s", line, out)
	return string(out)
}

// files lists the files in the working directory, with size and modification time.
func files(t *testing.T) (list []string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		list = append(list, fmt.Sprint(path, info.Size(), info.ModTime()))
		return err
	}))
	return list
}

var update = flag.Bool("update", false, "rewrite the golden files")
