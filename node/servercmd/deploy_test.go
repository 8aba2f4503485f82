package servercmd

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"paxoscommit/internal/cli/clitest"

	"github.com/stretchr/testify/require"
)

// The operations pages use only flags that serve, status and outcome have. internal/devtools/deploy
// runs the commands of the deployment files.
func TestDocumentedCommandsParse(t *testing.T) {
	call := regexp.MustCompile("paxoscommit(?:-ops)? ((?:serve|status|outcome) -[^`;\n]*)")
	pages, err := filepath.Glob("../../docs/operations/*.md")
	require.NoError(t, err)
	found := 0
	for _, page := range pages {
		text := strings.ReplaceAll(clitest.ReadFile(t, page), "\\\n", " ")
		for _, c := range call.FindAllStringSubmatch(text, -1) {
			found++
			command, args, err := app().Find(strings.Fields(c[1]))
			require.NoError(t, err)
			command.InitDefaultHelpFlag()
			require.NoError(t, command.ParseFlags(args), "%s: %s", page, c[1])
		}
	}
	require.GreaterOrEqual(t, found, 6, "the search for commands is broken")
}
