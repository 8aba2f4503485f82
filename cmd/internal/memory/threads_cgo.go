//go:build linux && cgo

package memory

import (
	"os"
	"syscall"
)

// threadStack is ample, because goroutines have stacks of their own.
const threadStack = 768 << 10

// ShrinkThreads restarts the program with smaller threads if its address space is limited. With
// glibc, each thread reserves 64 MB for a malloc arena and 8 MB for its stack, so a few take
// all that Go leaves of 2 GB. glibc reads both settings only when a program starts.
func ShrinkThreads() {
	var stack syscall.Rlimit
	_, isLimited := numberAfter(os.DirFS("/"), "proc/self/limits", addressLimit)
	program, err := os.Executable()
	if !isLimited || err != nil || syscall.Getrlimit(syscall.RLIMIT_STACK, &stack) != nil {
		return
	}
	if stack.Cur <= threadStack { // this is the restarted program
		return
	}
	small := syscall.Rlimit{Cur: threadStack, Max: stack.Max}
	if syscall.Setrlimit(syscall.RLIMIT_STACK, &small) == nil {
		_ = syscall.Exec(program, os.Args, append(os.Environ(), "MALLOC_ARENA_MAX=1"))
		_ = syscall.Setrlimit(syscall.RLIMIT_STACK, &stack) // continue with large threads
	}
}
