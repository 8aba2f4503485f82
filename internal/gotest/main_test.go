package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestExitCodeAndOutput runs the real go test on the packages in testdata.
func TestExitCodeAndOutput(t *testing.T) {
	if testing.Short() {
		t.Skip("links a test binary for each case")
	}
	for _, c := range []struct {
		name, args   string
		code         int
		want, absent string
	}{
		{"pass", "sample -run Passes/first", 0, "2 passed, 0 failed, 0 skipped\n", "log of"},
		{"verbose", "sample -v -run Passes", 0, "log of a passing test", "==="},
		{"failure", "sample -run Passes|Fails", 1, "log of a failing test", "log of a passing"},
		{"exit during a test", "sample -run Exits", 1, "last words", "no test ran"},
		{"build failure", "broken", 1, "undefined: undeclared", "no test ran"},
		{"renamed test", "sample -run=Passes|Renamed", 1, "Renamed matches no test", "Passes matches"},
		{"renamed subtest", "sample -run Passes/(first|second)", 1, "Passes/second matches no", "first"},
		{"skipped test", "sample -run Passes|IsSlow", 1, "IsSlow matches no test", "missing"},
		{"renamed fuzz target", "sample -run Passes -fuzz Renamed", 1, "-fuzz: Renamed matches", "-run"},
		{"module without tests", "sample,testdata/empty -run Passes", 1, "empty: no test ran", "sample:"},
		{"missing program", "sample -run NeedsServer", 1, "(apt-get install postgresql):\n", "no test"},
		{"short", "sample -short -run NeedsServer", 0, "sample: TestNeedsServer\n0 passed, ", "FAIL"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var out strings.Builder
			code := run(strings.Fields("testdata/"+c.args+" -vet=off"), &out)
			text := out.String()
			require.Equal(t, c.code, code, text)
			require.Contains(t, text, c.want)
			require.NotContains(t, text, c.absent)
		})
	}
}

// Two packages have the same name. A kept binary runs again, until its source changes.
func TestKeptBinariesFollowTheirSources(t *testing.T) {
	if testing.Short() {
		t.Skip("links test binaries")
	}
	t.Chdir(t.TempDir())
	write := func(name, text string) {
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o777))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o666))
	}
	const source = `package p; import ("testing"; _ "m/shared"); func TestP(t *testing.T) { %s }`
	write("shared/shared.go", "package shared\n")
	write("go.mod", "module m\n")
	write("a/p/p_test.go", fmt.Sprintf(source, ""))
	write("b/p/p_test.go", fmt.Sprintf(source, ""))
	write("c/go.mod", "module m\n")
	write("c/shared/shared.go", "package shared\n")
	write("c/p/p_test.go", fmt.Sprintf(source, ""))
	test := func(code int, want string) string {
		var out strings.Builder
		require.Equal(t, code, run(strings.Fields(".,c -keep bin -vet=off -x ./..."), &out), "%s", &out)
		require.Contains(t, out.String(), want)
		return out.String()
	}
	const link = "-buildmode=exe -buildid="
	first := test(0, "3 passed, 0 failed")
	require.Equal(t, 3, strings.Count(first, link))
	require.Contains(t, first, " -p m/a/p ")
	require.NotContains(t, first, " -p m/shared ", "a shared import is compiled before the runs")
	require.NotContains(t, test(0, "3 passed, 0 failed"), link)
	write("b/p/p_test.go", fmt.Sprintf(source, "t.Fail()"))
	require.Equal(t, 1, strings.Count(test(1, "2 passed, 1 failed"), link))
}

func TestResultsAreNeverCached(t *testing.T) {
	if testing.Short() {
		t.Skip("links test binaries")
	}
	for range 2 {
		var out strings.Builder
		require.Zero(t, run(strings.Fields("testdata/sample -run Passes -vet=off ."), &out), "%s", &out)
		require.NotContains(t, out.String(), "(cached)")
	}
}

func TestAlternatives(t *testing.T) {
	for pattern, want := range map[string][]string{
		"TestA$":          {"TestA$"},
		"A|B/(c|d)":       {"A", "B/c", "B/d"},
		"^T(a|b(c|d))/e$": {"^Ta/e$", "^Tbc/e$", "^Tbd/e$"},
	} {
		require.Equal(t, want, alternatives(pattern), pattern)
	}
}
