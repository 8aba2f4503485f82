package historycmd

import (
	"fmt"
	"io/fs"
	"math"
	"os"
	"path"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"time"
)

// unlimited is the available memory if no limit is known, as on systems other than Linux.
const unlimited = math.MaxInt64

// With more than largeHeap bytes of live data, garbage may add only largeGCPercent. Nearly all of a
// history stays live, so Go's default would double the peak for little gain.
const (
	largeHeap      = 128 << 20
	largeGCPercent = 30
)

// availableMemory returns how many more bytes the process may use, according to its resource
// limits, its control groups and the machine. root is the root of the file system.
func availableMemory(root fs.FS) int64 {
	least := int64(unlimited)
	usage := map[string]string{"Max data size": "VmData:", "Max address space": "VmSize:"}
	for name, field := range usage {
		if limit, ok := numberAfter(root, "proc/self/limits", name); ok {
			used, _ := numberAfter(root, "proc/self/status", field)
			least = min(least, limit-used<<10)
		}
	}
	if free, ok := numberAfter(root, "proc/meminfo", "MemAvailable:"); ok {
		swap, _ := numberAfter(root, "proc/meminfo", "SwapFree:")
		least = min(least, (free+swap)<<10)
	}
	files := []string{"memory.max", "memory/memory.limit_in_bytes"}
	for group := wordAfter(root, "proc/self/cgroup", "0::"); len(group) > 1; group = path.Dir(group) {
		files = append(files, group+"/memory.max")
	}
	for _, file := range files {
		if limit, ok := numberAfter(root, path.Join("sys/fs/cgroup", file), ""); ok {
			least = min(least, limit)
		}
	}
	return least
}

// wordAfter returns the word that follows a label at the start of a line of a file, or "".
func wordAfter(root fs.FS, file, label string) string {
	text, _ := fs.ReadFile(root, file)
	for line := range strings.Lines(string(text)) {
		rest, found := strings.CutPrefix(line, label)
		if words := strings.Fields(rest); found && len(words) > 0 {
			return words[0]
		}
	}
	return ""
}

func numberAfter(root fs.FS, file, label string) (int64, bool) {
	n, err := strconv.ParseInt(wordAfter(root, file, label), 10, 64)
	return n, err == nil
}

// withinMemory returns the error of work, or abandons it before it exhausts the available bytes.
// The process must then exit. Go cannot recover from a failed allocation, so half of the memory is
// kept in reserve, for garbage and for the next large slice.
func withinMemory(available int64, file string, work func() error) error {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/total:bytes"}}
	metrics.Read(samples)
	maxLive := int64(samples[0].Value.Uint64()) + available/2
	mapped := int64(samples[1].Value.Uint64())
	previous := debug.SetMemoryLimit(-1)
	debug.SetMemoryLimit(min(previous, mapped+available/5*3))
	done := make(chan error, 1)
	go func() { done <- work() }()
	isTuned := os.Getenv("GOGC") != ""
	for tick := time.Tick(5 * time.Millisecond); ; {
		select {
		case err := <-done:
			debug.SetMemoryLimit(previous)
			return err
		case <-tick:
		}
		metrics.Read(samples)
		live := int64(samples[0].Value.Uint64())
		if live > largeHeap && !isTuned {
			debug.SetGCPercent(largeGCPercent)
			isTuned = true
		}
		if live > maxLive || int64(samples[1].Value.Uint64()) > mapped+available/4*3 {
			return fmt.Errorf("%s: too large for the %d MB of memory available: split it by key, or "+
				"raise the memory limit", file, available/1_000_000)
		}
	}
}
