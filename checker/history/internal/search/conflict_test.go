package search

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Without the first of two equal increments, the read observes the second.
func TestRequiredOperationDoesNotWaitForAnOptionalTwin(t *testing.T) {
	increment := func(call, end int64) [4]int64 { return [4]int64{int64(Add), 1, call, end} }
	h := register(increment(1, 5), increment(1, 6), read(1, 2, 3), read(1, 7, 8))
	s := shrinker{History: h, left: minSteps}
	require.False(t, s.isConflict(map[int]bool{1: true, 2: true, 3: true}))
	require.True(t, s.isConflict(map[int]bool{0: true, 1: true, 3: true}))
}
