package finding

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachInferredKindHasOneSentence(t *testing.T) {
	for k := None + 1; k < NumInferred; k++ {
		require.True(t, k.IsInferred())
		text := k.Convention()
		require.True(t, strings.HasSuffix(text, "."), "kind %d: %q", k, text)
		require.NotContains(t, text, ". ")
	}
	for _, k := range []Kind{None, NoCommit, LossyCompaction} {
		require.False(t, k.IsInferred())
	}
}
