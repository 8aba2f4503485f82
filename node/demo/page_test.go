package demo

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPageShowsWhatANodeWrites runs the example in docs/learn/course.md.
func TestPageShowsWhatANodeWrites(t *testing.T) {
	page, err := os.ReadFile("../../docs/learn/course.md")
	require.NoError(t, err)
	_, example, found := strings.Cut(string(page), "$ cat transfer.jsonl\n")
	require.True(t, found)
	input, rest, found := strings.Cut(example, "$ paxoscommit node < transfer.jsonl\n")
	require.True(t, found)
	want, _, found := strings.Cut(rest, "```")
	require.True(t, found)
	out, report := serve(t, "", input)
	require.Empty(t, report)
	require.Equal(t, want, strings.Join(out, "\n")+"\n")
}
