package mutants

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/link"
)

// The fuzz target cannot import package link, because linking TLS would slow down every input.
func TestFuzzTargetHasTheVariantOfTheServers(t *testing.T) {
	source, err := os.ReadFile("../native_test.go")
	require.NoError(t, err)
	p := link.Protocol()
	want := fmt.Sprintf("paxoscommit.Protocol{Faster: %t, Keep: %d_%03d}", p.Faster, p.Keep/1000,
		p.Keep%1000)
	require.Contains(t, string(source), want)
}
