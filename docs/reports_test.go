package docs_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// onlyInCheckout matches what a user of go test lacks: a path of this repository, a command of the
// tool paxoscommit, one of its flags, or a target of the Makefile.
var onlyInCheckout = regexp.MustCompile(`\b(docs|examples|fuzz/mutants)/|\.md\b|(^|\s)--[a-z]|` +
	`\b[Tt]he commands? (explore|fuzz|history|minimize|replay|show)\b|` +
	`\bpaxoscommit (explore|fuzz|history|minimize|replay|show)\b|\bmake (check|fuzz|generate|run)\b`)

// textsIn returns the string literals of a file. It joins those of a concatenation.
func textsIn(t *testing.T, file string) (texts []string) {
	t.Helper()
	tree, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
	require.NoError(t, err)
	isContinued := false
	ast.Inspect(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case nil: // the end of a node
		case *ast.BasicLit:
			text, _ := strconv.Unquote(n.Value) // a number has no text
			if !isContinued {
				texts = append(texts, "")
			}
			texts[len(texts)-1] += text
			isContinued = true
		default:
			isContinued = false
		}
		return true
	})
	return texts
}

// Every line that Check, Target or Regress prints comes from a package that fuzz imports.
func TestReportsOfGoTestNeedNoCheckout(t *testing.T) {
	// These print no failure of go test. The commands have the flags that explore advises, a Coverage
	// needs a file from the command, and the summary of the models belongs to a pass. The advice of
	// the history checker is for files, because the history of a run is complete.
	exempt := []string{
		"explore/advice.go", "explore/coverage.go", "explore/space.go", "fuzz/check_models.go",
	}
	dirs := bash(t, "..", `go list -deps -f '{{if not .Standard}}{{.Dir}}{{end}}' ./fuzz`)
	var all []string
	for dir := range strings.Lines(dirs) {
		dir = strings.TrimSpace(dir)
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		require.NoError(t, err)
		for _, file := range files {
			name := filepath.Base(dir) + "/" + filepath.Base(file)
			isExempt := slices.Contains(exempt, name) || strings.Contains(dir, "history/internal/")
			if dir != "" && !strings.HasSuffix(name, "_test.go") && !isExempt {
				all = append(all, textsIn(t, file)...)
			}
		}
	}
	require.Contains(t, all, "This test replays the run, and then calls Check to confirm a fix.")
	require.Empty(t, slices.DeleteFunc(all, func(s string) bool {
		return !onlyInCheckout.MatchString(s)
	}))
}

func TestPatternFindsWhatNeedsACheckout(t *testing.T) {
	for _, text := range []string{
		"stopped early, and the command minimize can continue", "The commands replay and show accept",
		"see docs/testing/fuzzing.md", "as examples/protocols/paxos does", "add --timeouts 1",
	} {
		require.Regexp(t, onlyInCheckout, text)
	}
}
