package docs_test

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestWordsKeepTheirMeaning holds the list in CONTRIBUTING.md where a machine can. It looks for a
// word in the Go files, without tests, that have no business with its one meaning.
func TestWordsKeepTheirMeaning(t *testing.T) {
	rules := []struct{ word, only, why string }{
		{
			`(?i)settl`, `^(harness/|fuzz/|checker/doc.go|cmd/internal/(page|show)/)`,
			"settle is the fair end of a run",
		},
		{
			// Cornus is another paper, and keeps its own word.
			`(?i)participant`,
			`^(node/demo/|cmd/(internal/coursetest/|foreign.go|node.go)|` +
				`fuzz/outside/|core/lastresource/doc.go)`,
			"a participant is a process of the course",
		},
		{`Deprecated:(?: [^u]| u[^s]|\n)`, `^$`, `"Deprecated: use" must name something better`},
	}
	project := os.DirFS("..")
	require.NoError(t, fs.WalkDir(project, ".", func(path string, _ fs.DirEntry, err error) error {
		if path == "bin" || path == ".git" {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := fs.ReadFile(project, path)
		for _, r := range rules {
			found := regexp.MustCompile(r.word).Find(text)
			if found != nil && !regexp.MustCompile(r.only).MatchString(path) {
				t.Errorf("%s has %q, but %s", path, found, r.why)
			}
		}
		return err
	}))
}

// TestContributingHasATableOfWordsAndOfStages: 20 words, and each stage that a commit waits for.
func TestContributingHasATableOfWordsAndOfStages(t *testing.T) {
	page, err := os.ReadFile("../CONTRIBUTING.md")
	require.NoError(t, err)
	rows := func(heading string) []string {
		_, section, _ := strings.Cut(string(page), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		return firstGroups(`(?m)^\| (.*?) \|`, section)[2:] // without the head of the table
	}
	require.Len(t, rows("One word, one thing"), 20)

	script, err := os.ReadFile("../.ci/run")
	require.NoError(t, err)
	gate, _, _ := strings.Cut(string(script), "\nnightly() {")
	require.ElementsMatch(t, firstGroups(`(?m)^\tstage (\S+)`, gate), rows("What each stage finds"))
}

// firstGroups returns the first group of each match.
func firstGroups(pattern, text string) (list []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		list = append(list, match[1])
	}
	return list
}
