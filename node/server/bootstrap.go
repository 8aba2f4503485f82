package server

import (
	"context"
	"fmt"

	"paxoscommit/node/internal/wal"
)

// A server votes only after peers have verified its data directory. A new directory needs all peers
// (join), and an existing one needs one (rejoin).
//
// Invariant M4: a server never votes with a stale data directory. Suppose that server 1 is restored
// from a snapshot that is an hour old. It has then made promises that it does not remember. So each
// server reports its log position to its peers every second, and at startup compares it with the
// position that they have seen.

// readStartPosition sets startPosition, without starting the state machine.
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

// rejoin starts a server with an existing data directory, once a peer has responded and knows no
// higher position. The wait costs nothing, because a lone server is no quorum. Until then the
// server writes nothing. Otherwise each start would advance a stale directory's position, until it
// passed for the current one.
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
	if !s.Disk.Has(s.Data) { // a new log would lack this server's promises
		return fmt.Errorf("%w: %s: %w", ErrLog, s.Data, wal.ErrDeleted)
	}
	return s.process.Start() // each start consumes legacy ranges: see allocateLegacyRange
}

// join starts a server with an empty data directory, once all peers have recorded its store ID (M1)
// and it has copied their ID ranges (M5). A cluster that has never run has no ranges to copy.
func (s *server) join(ctx context.Context) error {
	wanted, hint := len(s.Servers)-1, "--new: the cluster has never worked, a majority is enough"
	switch {
	case s.members.IsReplacement():
		hint = "--replace: all others must run"
	case s.New: // a majority, which includes this server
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
