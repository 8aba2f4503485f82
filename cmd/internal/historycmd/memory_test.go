package historycmd

import (
	"io"
	"runtime"
	"runtime/debug"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAvailableMemoryIsTheTightestLimit(t *testing.T) {
	root := fstest.MapFS{}
	for _, tt := range []struct {
		file, text string
		want       int64
	}{
		{"proc/self/status", "VmSize:\t 4 kB\nVmData:\t 1 kB\n", unlimited},
		{"proc/self/cgroup", "0::/a/b\n", unlimited},
		{"sys/fs/cgroup/a/b/memory.max", "max\n", unlimited},
		{"proc/meminfo", "MemTotal: 99 kB\nMemAvailable: 20 kB\nSwapFree: 2 kB\n", 22 << 10},
		{"sys/fs/cgroup/memory/memory.limit_in_bytes", "20000\n", 20000},
		{"sys/fs/cgroup/a/memory.max", "10000\n", 10000},
		{"proc/self/limits", "Max data size  unlimited\nMax address space  9096  9999\n", 5000},
		{"proc/self/limits", "Max data size  3024  unlimited  bytes\n", 2000},
	} {
		root[tt.file] = &fstest.MapFile{Data: []byte(tt.text)}
		require.Equal(t, tt.want, availableMemory(root), tt.file)
	}
}

func TestFileBeyondMemoryIsRefused(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	require.ErrorIs(t, withinMemory(1<<30, "small.csv", func() error { return io.EOF }), io.EOF)
	runtime.GC()
	err := withinMemory(20_000_000, "large.csv", func() error {
		rows := make([]byte, 18_000_000)
		defer runtime.KeepAlive(rows)
		runtime.GC()
		select {
		case <-t.Context().Done():
		case <-time.After(time.Minute):
		}
		return nil
	})
	require.ErrorContains(t, err, "large.csv: too large for the 20 MB of memory available")
}
