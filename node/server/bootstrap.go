package server

import (
	"context"
	"fmt"

	"paxoscommit/node/internal/wal"
)

// Suppose that the folder of server 1 is restored from a snapshot that is an hour old. The server
// has then made promises that it does not remember. So each server tells the others every second
// how far its logs have come, and asks them for that position when it starts.

// readStartPosition notes the position with which this server starts.
func (s *server) readStartPosition(isNew bool) error {
	s.startPosition = s.members.NumRanges()
	if isNew {
		return nil
	}
	log, err := s.openLog(func([]byte) error { return nil })
	if err != nil {
		return err
	}
	s.startPosition += log.Frames()
	return log.Close()
}

// rejoin lets this server take part again when another server has answered and knows of no later
// position. Alone this server could do nothing anyway. Until then it writes nothing. Otherwise each
// start would advance the position of an old copy, and after enough starts the copy would pass for
// the latest folder.
func (s *server) rejoin(ctx context.Context) error {
	if s.Replace {
		s.Log.Info("--replace changes nothing, because this folder is not empty", "data", s.Data)
	}
	if len(s.Servers) > 1 {
		s.Log.Info("waits for another server, which knows whether this folder is an older copy")
		select {
		case <-s.verifiedBy:
		case <-ctx.Done():
			return nil
		}
	}
	if !s.Disk.Has(s.Data) { // a new log would lack what this server has promised
		return fmt.Errorf("%w: %s: %w", ErrLog, s.Data, wal.ErrDeleted)
	}
	return s.process.Start() // each start uses up ids: see makeSource
}

// join lets a new server take part as soon as the others have noted its folder, and it has copied
// their sources. A cluster that has never worked has no sources to copy.
func (s *server) join(ctx context.Context) error {
	wanted, hint := len(s.Servers)-1, "--new: the cluster has never worked, a majority is enough"
	switch {
	case s.members.IsReplacement():
		hint = "--replace: all others must run"
	case s.New: // no server can work without a majority, which includes this one
		wanted, hint = wanted/2, "a majority is enough, because of --new"
	}
	s.Log.Info("first start: waits for other servers", "wanted", wanted, "hint", hint)
	for range wanted {
		select {
		case number := <-s.verifiedBy:
			if s.New && !s.members.IsReplacement() {
				continue
			}
			if err := s.copyRanges(ctx, number); err != nil || ctx.Err() != nil {
				return err
			}
		case <-ctx.Done():
			return nil
		}
	}
	if err := s.process.Start(); err != nil {
		return err
	}
	return s.members.Join()
}
