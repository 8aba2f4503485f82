//go:build darwin || dragonfly || freebsd || illumos || linux || netbsd || openbsd

package wal

import (
	"errors"
	"fmt"
	"os"
	"syscall"
)

// Supported returns nil, because this operating system can store logs.
func Supported() error { return nil }

// lockDir locks a directory until unlockDir is called or the process exits. It uses no lock file,
// which a cleanup script could delete, letting two processes write one log.
func lockDir(dir string) (*os.File, error) {
	f, err := os.Open(dir)
	if err != nil {
		return nil, fmt.Errorf("wal: %w", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = ErrLocked
		}
		return nil, errors.Join(fmt.Errorf("%w: %s", err, dir), f.Close())
	}
	return f, nil
}

// unlockDir releases the lock and closes the file. Closing alone would not do: between fork and
// exec, a child process shares the file, and would keep the directory locked.
func unlockDir(f *os.File) error {
	_ = syscall.Flock(int(f.Fd()), syscall.LOCK_UN) // fails only if f is closed, which Close reports
	return f.Close()
}
