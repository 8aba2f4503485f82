// Package campaign measures how many campaigns of simtest find a known bug.
package campaign

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/simtime"
	"paxoscommit/simtest"
)

var (
	campaigns = flag.Int("campaigns", 0, "how often TestDetectionRate looks for the bug")
	firstSeed = flag.Int("first-seed", 1, "where the first campaign begins")
)

// Measure runs as many campaigns as the flag -campaigns says, each with other seeds. It fails if
// none finds the bug, or if one reports a failure without the given text.
func Measure(t *testing.T, o simtest.Options, setup func(*simtest.World), violation string) {
	t.Helper()
	if *campaigns == 0 {
		t.Skip("takes minutes: use -campaigns 10")
	}
	found := 0
	for i := range *campaigns {
		seed := fmt.Sprint(*firstSeed + 1000*i)
		t.Run(seed, func(t *testing.T) {
			t.Setenv("SIMTEST_SEED", seed)
			if err := simtest.Find(t, o, setup); err != nil {
				require.ErrorContains(t, err, violation)
				t.Log(err)
				found++
			}
		})
	}
	if os.Getenv("SIMTEST_CHILD_PLAN") == "" { // a child has only done one run
		t.Logf("found in %d of %d campaigns", found, *campaigns)
		require.Positive(t, found)
	}
}

// SkipWithoutOverlay skips a test that needs the overlay.
func SkipWithoutOverlay(t *testing.T) {
	t.Helper()
	if !simtime.HasOwners() {
		t.Skip(`needs go test -overlay "$(go run paxoscommit/simtest/overlay)"`)
	}
}

// RequireFailure replays a plan that needs the overlay, and requires a failure with the given text.
func RequireFailure(
	t *testing.T, o simtest.Options, setup func(*simtest.World), plan, violation string,
) {
	t.Helper()
	SkipWithoutOverlay(t)
	simtest.Replay(t, func(t *testing.T) {
		require.ErrorContains(t, simtest.Find(t, o, setup), violation)
	}, "", plan)
}
