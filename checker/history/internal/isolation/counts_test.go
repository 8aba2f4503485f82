package isolation

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCountAnomalies counts one anomaly of each kind, and its opportunities.
func TestCountAnomalies(t *testing.T) {
	for _, c := range []struct {
		kind           Kind
		found, chances int
		text           string
	}{
		{DirtyRead, 1, 1, `
! x=1
x:1`},
		{DirtyRead, 0, 1, `
! x=1
x:`},
		{DirtyRead, 1, 1, `
x=1 x=2
x:1`},
		{ReadSkew, 1, 1, `
x: x=1 y: y=1
x: y:1`},
		{LostUpdate, 2, 3, `
x: x=1
x: x=2
x: x=3`},
		{LostUpdate, 0, 1, `
x: x=1
x:1 x=2`},
		{LostUpdate, 1, 1, `
x: x+1
x: x+2
--
x:1,2`},
		{WriteSkew, 1, 1, `
x: y: x=1
x: y: y=1`},
		{WriteSkew, 0, 0, `
x: y: x=1
--
x:1 y: y=1`},
		{StaleRead, 1, 3, `
x: x=1
--
x:
--
x:1
--
x:1`},
		{LostWrite, 1, 1, `
x: x=1
--
x:
--
x:`},
		// A single reader may just be stale.
		{LostWrite, 0, 1, `
x: x=1
--
x:`},
		// The write follows a newer one, and is not lost.
		{LostWrite, 0, 2, `
x: x=1
x:1 x=2
--
x:2
--
x:2`},
	} {
		h, _ := script(t, c.text)
		got := CountAnomalies(h)[c.kind-1]
		require.Equal(t, []int{c.found, c.chances}, []int{got.Found, got.Chances}, "%v%s", c.kind, c.text)
	}
}
