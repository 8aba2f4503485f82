package history_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
)

// A failing is a testing.TB that records its failure.
type failing struct {
	*testing.T
	said string
}

func (f *failing) Fatalf(format string, args ...any) { f.said = fmt.Sprintf(format, args...) }

func TestCheckOperationsReportsCounterexample(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	ops := []porcupine.Operation{
		{ClientId: 0, Input: request{"put", "x", "1"}, Call: 1, Return: 2},
		{ClientId: 1, Input: request{"get", "x", ""}, Call: 3, Output: "1", Return: 4},
	}
	f := &failing{T: t}
	history.CheckOperations(f, store(), ops)
	require.Empty(t, f.said)
	ops[1].Output = "7"
	history.CheckOperations(f, store(), ops)
	require.Contains(t, f.said, "and this operation cannot be linearized:\n  #1 [3, 4] client 1: ")
	_, page, _ := strings.Cut(f.said, "\npicture: ")
	picture, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Contains(t, string(picture), `class="stuck"`)
}
