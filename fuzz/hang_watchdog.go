package fuzz

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	"paxoscommit/fuzz/internal/stacks"
)

// maxGrowth is the growth of the heap, in bytes, after which a watchdog looks for its cause.
const maxGrowth = 1 << 30

// A watchdog blames only the machines of its own search: those that run in one goroutine or its
// descendants. The process may also have parallel tests, and the hung machine of an earlier search,
// which nothing can stop. Mutant fuzz-watchdog-blames-any-goroutine blames those too.
//
// A goroutine of a search must wait for those that it starts, or their ancestry is lost.
type watchdog struct {
	done      <-chan error // that of spawn
	root      string       // the goroutine's ID
	maxGrowth uint64
	heap      uint64 // bytes from which growth counts; if zero, findHang sets it
}

// watch calls f in a new goroutine.
func watch(f func()) *watchdog {
	root := make(chan string)
	done := spawn(func() {
		root <- stacks.GoroutineID()
		f()
	})
	return &watchdog{done: done, root: <-root, maxGrowth: maxGrowth}
}

// findHang returns ErrHangs, with a stack, if a machine is inside Step and either is overdue or has
// filled the heap.
func (w *watchdog) findHang(isOverdue bool) error {
	var now runtime.MemStats
	runtime.ReadMemStats(&now)
	if w.heap == 0 {
		w.heap = now.HeapAlloc
	}
	if !isOverdue && now.HeapAlloc < w.heap+w.maxGrowth {
		return nil
	}
	for _, stack := range stacks.Descendants(w.root) {
		calls := machineCalls(stack)
		if len(calls) == 0 {
			continue
		}
		// All searches share the heap, so its growth alone proves nothing, as mutant
		// fuzz-watchdog-blames-any-growth shows. Half suffices, because the growth includes garbage.
		if isOverdue || stacks.LiveBytes(calls) > w.maxGrowth/2 {
			return fmt.Errorf("%w; Step does not return:\n%v", ErrHangs, calls)
		}
	}
	return nil
}

// machineCalls returns the part of a stack that is inside a machine's Step, if any.
func machineCalls(stack stacks.Stack) stacks.Stack {
	outside := func(functions ...string) int {
		return slices.IndexFunc(stack, func(f stacks.Frame) bool {
			return slices.ContainsFunc(functions, func(name string) bool {
				return strings.Contains(f.Function, name)
			})
		})
	}
	// A node that replays a compacted log calls its machine directly.
	node := outside("/driver.(*Node).Step", "/driver.(*Node).Repeat")
	if admission := outside("/admission.(*contractMachine)."); 0 < admission && admission < node {
		return stack[:admission]
	}
	return stack[:max(node, 0)]
}
