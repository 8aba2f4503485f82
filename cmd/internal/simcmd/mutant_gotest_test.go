package simcmd

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// printed is a test that requires a step and a coverage point that only the mutant reaches.
const printed = "fuzz.Regress(t, `\nfirst\nreach death\nonly the bug\nend\n`)\n"

// fakeOriginal stands in for the unmutated program. It skips line 3 unless the schedule contains
// spares, and it never reaches the coverage point death.
func fakeOriginal(t *testing.T, spares string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "original")
	require.NoError(t, os.WriteFile(file, []byte(`#!/bin/sh
text=$(cat)
case $text in
*"`+spares+`"*) ;;
*) echo "replay diverged at line 3, which is not enabled: only the bug"; exit 3 ;;
esac
case $text in
*"reach death"*) echo "milestone death was not reached"; exit 3 ;;
esac
`), 0o700))
	return file
}

// A mutant claims that its test passes on the original program only after it has verified that.
func TestPrintedTestIsVerifiedWithoutMutant(t *testing.T) {
	var b bytes.Buffer
	b.WriteString(printed)
	(&MutantFlags{ID: "A03", original: fakeOriginal(t, "? only the bug")}).writeNext(
		&b, &savedRun{file: "x"})
	require.Contains(t, b.String(), "`\nfirst\n? only the bug\nend\n`")
	_, patch, _ := strings.Cut(strings.TrimSpace(b.String()), "passes without the mutant. "+
		"To see it fail: git apply ")
	require.FileExists(t, filepath.Join("../../..", patch))

	for _, original := range []string{"", "/no/such/program", fakeOriginal(t, "what is never said")} {
		text, passes := (&MutantFlags{ID: "A03", original: original}).relax(printed)
		require.Equal(t, printed, text)
		require.False(t, passes)
	}
}
