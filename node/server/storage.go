package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"paxoscommit/node/internal/membership"
	"paxoscommit/node/internal/process"
	"paxoscommit/node/internal/wal"
)

// Disk is where a server keeps its logs, each in a folder of its own.
type Disk interface {
	// Has tells whether there is a log in a folder.
	Has(dir string) bool
	// Open passes the entries of a log to each, and returns the log. identity names the log's owner.
	Open(dir, identity string, each func(entry []byte) error) (Log, error)
}

// Log is what a server writes to.
type Log interface {
	process.Log
	// Frames returns how many syncs have written something since the log was made. An older copy of
	// the log has fewer.
	Frames() uint64
}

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

// checkLog returns an ErrLog if a log was deleted or moved. It skips simulated logs.
func checkLog(log Log) error {
	if l, ok := log.(*wal.Log); ok {
		// makeSource closes the log for a moment.
		if err := l.Check(); err != nil && !errors.Is(err, os.ErrClosed) {
			return fmt.Errorf("%w: %w", ErrLog, err)
		}
	}
	return nil
}

// openMembership opens the membership store. isNew means that there is no transaction log.
func (s *server) openMembership(isNew bool) (err error) {
	s.members, err = membership.Open(membership.Config{
		Cluster: s.Cluster, Server: s.ID, Servers: len(s.Servers), Dir: s.Data,
		Empty: isNew, Replace: s.Replace,
		OpenLog: func(dir, identity string, each func([]byte) error) (_ membership.Log, err error) {
			s.membersLog, err = s.Disk.Open(dir, identity, each)
			return s.membersLog, err
		},
	})
	return err
}
