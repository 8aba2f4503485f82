package shipped

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	testFunc = regexp.MustCompile(`(?m)^func ((?:Test|Benchmark)\w+)\([tb] `)
	// usedTest matches a test that another one calls, or runs in a child process. Without it the
	// caller would fail whatever the mutant does, which would count as a kill.
	usedTest = regexp.MustCompile(`(?:-test\.run\W+|\t)(Test\w+)`)
)

// omitOtherTests adds the test files of dir to an overlay, with the tests that run does not need
// renamed to _. The compiler generates no code for those, and their imports stay in use.
func omitOtherTests(t *testing.T, dir, overlay, run string) {
	t.Helper()
	var o struct{ Replace map[string]string }
	require.NoError(t, json.Unmarshal([]byte(readFile(t, overlay)), &o))
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	require.NoError(t, err)
	name, _, _ := strings.Cut(run, "/")
	needed := map[string]bool{name: true}
	for _, file := range files {
		for _, m := range usedTest.FindAllStringSubmatch(readFile(t, file), -1) {
			needed[m[1]] = true
		}
	}
	copies := t.TempDir()
	for _, file := range files {
		if o.Replace[file] != "" { // the mutant changes it
			continue
		}
		text := testFunc.ReplaceAllStringFunc(readFile(t, file), func(head string) string {
			if test := testFunc.FindStringSubmatch(head)[1]; !needed[test] {
				return strings.Replace(head, test, "_", 1)
			}
			return head
		})
		o.Replace[file] = filepath.Join(copies, filepath.Base(file))
		require.NoError(t, os.WriteFile(o.Replace[file], []byte(text), 0o600))
	}
	text, err := json.Marshal(o)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(overlay, text, 0o600))
}

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

func TestOnlyNeededTestsAreCompiled(t *testing.T) {
	dir := t.TempDir()
	overlay, file := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "a_test.go")
	const kept = "func TestMain(m *testing.M) {}\nfunc TestChild(t *testing.T) {}\n" +
		"func TestA(t *testing.T) { run(`-test.run=^TestChild$`) }\n"
	require.NoError(t, os.WriteFile(overlay, []byte(`{"Replace":{}}`), 0o600))
	require.NoError(t, os.WriteFile(file, []byte(kept+"func TestAB(t *testing.T) {}"), 0o600))
	omitOtherTests(t, dir, overlay, "TestA/case")
	var o struct{ Replace map[string]string }
	require.NoError(t, json.Unmarshal([]byte(readFile(t, overlay)), &o))
	require.Equal(t, kept+"func _(t *testing.T) {}", readFile(t, o.Replace[file]))
}
