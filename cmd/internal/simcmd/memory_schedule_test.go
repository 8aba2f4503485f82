package simcmd

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScheduleIsReadOnlyIfItsLinesFitIntoMemory(t *testing.T) {
	read := func(line string, count int) error {
		text := strings.NewReader(strings.Repeat(line, count))
		_, err := io.ReadAll(&scheduleReader{text: text, available: 1_000_000})
		return err
	}
	require.NoError(t, read("sync n1\n", 1000))
	require.NoError(t, read("\n", 10_000))
	require.ErrorContains(t, read("sync n1\n", 10_000), "too large for the 1 MB of memory available")
}
