package checker

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The name of a property tells a reader which file checks it.
func TestEachPropertyIsCheckedInItsOwnFile(t *testing.T) {
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	report := regexp.MustCompile(
		`(?:violatef\(|suspectf\(|Violation\{Property: )([A-Z]\w+),`)
	checked := map[string]bool{}
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, call := range report.FindAllStringSubmatch(string(text), -1) {
			if call[1] != Contract.String() {
				require.Equal(t, strings.ToLower(call[1])+".go", file)
				checked[call[1]] = true
			}
		}
	}
	for p := Agreement; int(p) < NumProperties; p++ {
		if p != NonBlocking && p != Contract && p != Invariant { // the harness reports these
			require.True(t, checked[p.String()], "check %v in %s.go", p, strings.ToLower(p.String()))
		}
	}
}
