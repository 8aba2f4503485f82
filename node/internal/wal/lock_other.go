//go:build !(darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd)

package wal

import (
	"fmt"
	"os"
	"runtime"
)

// Supported returns an error, because this operating system cannot store logs. Without a lock that
// is released when a process exits, two nodes could write one log; and Windows cannot sync a
// directory.
func Supported() error {
	return fmt.Errorf("--data needs Linux, macOS or BSD, and this is %s: "+
		"leave --data out, or run the node in WSL, a container or a virtual machine", runtime.GOOS)
}

func lockDir(string) (*os.File, error) { return nil, Supported() }

func unlockDir(f *os.File) error { return f.Close() }
