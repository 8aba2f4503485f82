package memory

import (
	"io/fs"
	"runtime"
	"sync"
)

// heapSlack is address space that the heap cannot count on. Go reserves it in arenas of 64 MB, so
// the last one may not fit, and it cannot give back the gaps that a collection leaves.
const heapSlack = 2 * 64 << 20

// AvailableInParallel is Available for work on all processors. Under a limit on the address space,
// it omits what the threads will take, and heapSlack. A small task still gets a quarter.
func AvailableInParallel(root fs.FS) int64 {
	limit, isLimited := numberAfter(root, "proc/self/limits", "Max address space")
	if !isLimited {
		return Available(root)
	}
	startThreads()
	used, _ := numberAfter(root, "proc/self/status", "VmSize:")
	left := limit - used<<10
	return min(Available(root), max(left-heapSlack, left/4))
}

// startThreads starts the threads that Go would later start on demand, and keep. With glibc, each
// reserves 72 MB for its stack and its malloc arena. Without cgo it takes almost nothing.
func startThreads() {
	const inSystemCalls = 2
	threads := runtime.GOMAXPROCS(0) + inSystemCalls
	var started, ended sync.WaitGroup
	started.Add(threads)
	for range threads {
		ended.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			started.Done()
			started.Wait()
		})
	}
	ended.Wait()
}
