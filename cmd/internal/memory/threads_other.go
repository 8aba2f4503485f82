//go:build !linux || !cgo

package memory

// ShrinkThreads does nothing, because only the threads of glibc are large.
func ShrinkThreads() {}
