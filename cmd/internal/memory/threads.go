package memory

import (
	"io/fs"
	"runtime"
	"sync"
)

// StartThreads starts the threads that the process will need, if its address space is limited, so
// that Available accounts for them. With glibc each thread reserves 72 MB for its stack and its
// malloc arena. Go starts threads on demand, and keeps them.
func StartThreads(root fs.FS) {
	if _, isLimited := numberAfter(root, "proc/self/limits", "Max address space"); !isLimited {
		return
	}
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
