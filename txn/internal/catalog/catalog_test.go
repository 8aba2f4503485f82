package catalog

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestMarks, until there are too many clusters.
func TestMarks(t *testing.T) {
	t.Parallel()
	r := Catalog{Random: rand.N[time.Duration]}
	for range 36*36 + 1 {
		r.Own = Registration{}
		require.NoError(t, r.chooseSuffix("dev"))
		require.False(t, slices.ContainsFunc(r.Registrations, func(u Registration) bool { return u.Suffix == r.Own.Suffix }))
		r.Registrations = append(r.Registrations, r.Own)
	}
	require.Empty(t, r.Registrations[0].Suffix)
	require.ErrorContains(t, r.chooseSuffix("dev"), "too many clusters")
}
