package cmd

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

func TestHelpHasThreeGroups(t *testing.T) {
	help := outputOf("--help")
	require.Equal(t, []string{
		"Usage:", "Examples:",
		"Available Commands: Test and compare commit protocols", // scripts look for its first words
		"Run or check a real system:", "About this program:", "Flags:",
	}, regexp.MustCompile(`(?m)^\S.*:.*$`).FindAllString(help, -1))
}

// Each example of paxoscommit --help is in the README, or gives a verdict in a checkout. So do the
// examples of subcommands that read files. The others run for long or need servers, so the test
// only parses them.
func TestExamplesWorkAsTyped(t *testing.T) {
	checkout, err := filepath.Abs("..")
	require.NoError(t, err)
	readme := clitest.ReadFile(t, "../README.md")
	t.Chdir(t.TempDir()) // examples write files
	for _, dir := range []string{"checker", "harness"} {
		require.NoError(t, os.Symlink(filepath.Join(checkout, dir), dir))
	}
	root := newRootCommand()
	for _, cmd := range append(root.Commands(), root) {
		for line := range strings.Lines(strings.ReplaceAll(cmd.Example, "\\\n", "")) {
			if line = strings.TrimSpace(line); strings.HasPrefix(line, "#") {
				continue
			}
			command, _, _ := strings.Cut(line, " > ")
			sub, rest, err := newRootCommand().Find(strings.Fields(command)[1:])
			require.NoError(t, err, line)
			require.NoError(t, sub.ParseFlags(rest), line)
			args, readsFiles := sub.Flags().Args(), strings.Contains(cmd.Use, "FILE")
			require.NoError(t, sub.ValidateArgs(args), line)
			switch {
			case sub.Name() == "show" && !slices.Contains(rest, "--svg"): // it serves until Ctrl-C
				require.True(t, len(args) > 0 || strings.Contains(readme, "`"+line+"`"), line)
				for _, file := range args {
					require.FileExists(t, file, line)
				}
			case readsFiles || cmd == root && !strings.Contains(readme, "$ "+line+"\n"):
				require.NotRegexp(t, `(?m)^exit [23]`, runLine(t, line), line)
			}
		}
	}
}
