package cli

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A terminal sends an interrupt to a process and to its parent, which forwards it. The duplicate
// must not kill the process.
func TestDuplicateInterruptCountsOnce(t *testing.T) {
	ctx, stop := GracefulSignalContext()
	defer stop()
	self, err := os.FindProcess(os.Getpid())
	require.NoError(t, err)
	for range 2 {
		require.NoError(t, self.Signal(os.Interrupt))
		<-ctx.Done()
		time.Sleep(10 * time.Millisecond) // so that the first one has taken effect
	}
}
