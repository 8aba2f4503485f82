package show

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTagSurvivesWindowsLineEndings(t *testing.T) {
	tagged := Mutant("A03").Tag(drills(t)["2pc dies"].String())
	require.EqualValues(t, "A03", MutantOf(strings.ReplaceAll(tagged, "\n", "\r\n")))
}
