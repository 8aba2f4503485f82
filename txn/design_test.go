package txn

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// TestDesignDocument keeps the invariants of docs/internals/txn.md and the code together. The file
// in each row cites its number, its tests exist, and each of its mutants is killed by one of them.
func TestDesignDocument(t *testing.T) {
	t.Parallel()
	read := func(path string) string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return string(text)
	}
	all := func(pattern, text string) (found []string) {
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			found = append(found, match[1])
		}
		return found
	}
	var tests, cited []string
	require.NoError(t, filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case strings.HasSuffix(path, "_test.go"):
			tests = append(tests, all(`(?m)^func (Test\w+)`, read(path))...)
		case strings.HasSuffix(path, ".go"):
			cited = append(cited, all(`\b(T\d+)\b`, read(path))...)
		}
		return err
	}))

	page := read("../docs/internals/txn.md")
	assert.Subset(t, tests, all(`\b(Test[A-Z]\w+)`, page))
	var numbers []string
	for _, row := range all(`(?m)^\| (T\d+ \|.*) \|$`, page) {
		cells := strings.Split(row, " | ")
		require.Len(t, cells, 5, row)
		number, file, mutants := cells[0], strings.Trim(cells[2], "`"), all("`(.+?)`", cells[4])
		numbers = append(numbers, number)
		assert.Contains(t, all(`\b(T\d+)\b`, read(file)), number, file)
		assert.NotEmpty(t, mutants, number)
		for _, name := range mutants {
			killer := all(`test: \S+ (\w+)`, read("../fuzz/mutants/shipped/"+name+".diff"))
			assert.Subset(t, all("`(.+?)`", cells[3]), killer, "%s: %s", number, name)
		}
	}
	require.NotEmpty(t, cited)
	assert.Subset(t, numbers, cited, "the code cites an invariant that the page lacks")
}
