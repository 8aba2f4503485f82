package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"paxoscommit/node/internal/wal"
)

// realDisk is the file system of this machine.
type realDisk struct{}

func (realDisk) Has(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "log"))
	return !errors.Is(err, os.ErrNotExist)
}

func (realDisk) Open(dir, identity string, each func([]byte) error) (Log, error) {
	l, err := wal.Open(dir, identity, each)
	if err != nil {
		return nil, err // not l, because a Log that holds a nil pointer is not nil
	}
	return l, nil
}

// checkLog returns an ErrLog if a log was deleted or moved. It ignores simulated logs.
func checkLog(log Log) error {
	if l, ok := log.(*wal.Log); ok {
		// allocateLegacyRange closes the log briefly.
		if err := l.Check(); err != nil && !errors.Is(err, os.ErrClosed) {
			return fmt.Errorf("%w: %w", ErrLog, err)
		}
	}
	return nil
}
