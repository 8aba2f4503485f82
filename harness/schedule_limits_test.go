package harness

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScheduleIsReadUpToItsLimits(t *testing.T) {
	const lines = 5000
	text := "\n\n" + strings.Repeat("sync n1\n", lines)
	r, counted, err := readWithin("file", strings.NewReader(text), lines, len(text))
	require.NoError(t, err)
	require.Equal(t, lines, counted)
	read, err := io.ReadAll(r)
	require.NoError(t, err)
	require.Equal(t, text, string(read))

	_, _, err = readWithin("file", strings.NewReader(text), lines-1, len(text))
	require.ErrorContains(t, err, "file:5002: a schedule has at most 4999 lines")
	_, _, err = readWithin("file", strings.NewReader(text), lines, len(text)-1)
	require.ErrorContains(t, err, "file:5002: a schedule has at most")
}

func TestParseScheduleRefusesTooManyLines(t *testing.T) {
	_, err := ParseSchedule("file", strings.NewReader(strings.Repeat("#\n", maxScheduleLines+1)), nil)
	require.ErrorContains(t, err, "file:12000001: a schedule has at most")
}
