package cli

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A terminal sends an interrupt to a process and to its parent, which forwards it. The duplicate
// must not kill the process.
func TestDuplicateInterruptCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, interrupt := context.WithCancel(t.Context())
		stopped := make(chan time.Time)
		stopAfterWindow(ctx, func() { stopped <- time.Now() })
		time.Sleep(time.Hour)
		first := time.Now()
		interrupt()
		require.Equal(t, time.Second, (<-stopped).Sub(first))
	})
}

func TestInterruptCancelsContext(t *testing.T) {
	ctx, stop := GracefulSignalContext()
	defer stop()
	self, err := os.FindProcess(os.Getpid())
	require.NoError(t, err)
	require.NoError(t, self.Signal(os.Interrupt))
	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
		require.Fail(t, "the context is not canceled")
	}
}
