package mutants

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/fuzz"
	"paxoscommit/internal/link"
)

// The fuzz target cannot import package link, because linking TLS would slow down every input.
func TestFuzzTargetHasTheVariantOfTheServers(t *testing.T) {
	source, err := os.ReadFile("../native_test.go")
	require.NoError(t, err)
	p := link.Protocol()
	want := fmt.Sprintf("paxoscommit.Protocol{Faster: %t, Keep: %d_%03d, AwaitAll: %t}", p.Faster,
		p.Keep/1000, p.Keep%1000, p.AwaitAll)
	require.Contains(t, string(source), want)
}

func TestFuzzerDrawsTheLayoutsOfTheServers(t *testing.T) {
	for _, servers := range []int{3, 5} {
		o := fuzz.Options{Protocol: link.Protocol(), Faults: fuzz.AllFaults}
		for want, found := link.NewLayout(servers), false; !found; o.Seed++ {
			require.Less(t, o.Seed, uint64(5000), "no run has the layout of %d servers", servers)
			c, err := o.Config(0)
			require.NoError(t, err)
			found = c.Layout == *want
		}
	}
}
