package body

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLimitsRejectOnlyLongOrDeepBodies(t *testing.T) {
	require.NoError(t, CheckLimits("{a=["+strings.Repeat("{b=[1]},", 5000)+"{}]}"))
	require.NoError(t, CheckLimits(strings.Repeat("[", maxDepth)))
	require.ErrorContains(t, CheckLimits("]]"+strings.Repeat("[", maxDepth+1)), "nested")
	require.ErrorContains(t, CheckLimits(strings.Repeat("a", MaxBytes+1)), "the limit is 60000")
}

func TestPathsStayShortAndDistinct(t *testing.T) {
	long := strings.Repeat("a", 10_000)
	leaves := Leaves("{" + long + "={b=1 c=2} d=" + strings.Repeat("[", 1000) + "3]}")
	require.NotEqual(t, leaves[0].Field, leaves[1].Field)
	for _, leaf := range leaves {
		require.LessOrEqual(t, len(leaf.Field), maxPath)
	}
}
