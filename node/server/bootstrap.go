package server

import (
	"context"
	"fmt"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/wal"
)

// Suppose that the folder of server 1 is restored from a snapshot that is an hour old. The server
// has then made promises that it does not remember. So each server tells the others every second
// how far its logs have come, and asks them for that position when it starts.

// position is how far the logs of this server have come, and only grows. It counts the frames of
// the transaction log, and the sources that the server has written down.
func (s *server) position() uint64 {
	n := s.members.NumRanges()
	if log := s.txLog.Load(); log != nil {
		n += (*log).Frames()
	}
	return n
}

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

// syncWithPeer sends this server's position to another server whenever it has changed. It also asks for
// sources that were written down while this server was away: at the start, and whenever a message
// names an unknown source.
func (s *server) syncWithPeer(ctx context.Context, number int) {
	reported, isSynced, next := uint64(0), false, 1
	for {
		select {
		case <-time.After(time.Second):
		case <-s.rangeSyncDue[number-1]:
			isSynced = false
		case <-ctx.Done():
			return
		}
		h := s.hello()
		if h.Position == reported && isSynced || !s.peers[number-1].Up() {
			continue
		}
		if s.isVoter() { // until then an older copy of the folder must not change: see comeBack
			h.From = next
		}
		answer, err := s.dialer(number).Exchange(ctx, &h)
		if err != nil {
			continue
		}
		reported, isSynced = h.Position, h.From > 0 && len(answer.Sources) == 0
		next += len(answer.Sources)
		s.stopIfLogFailed(s.members.AddRanges(answer.Sources))
	}
}

// checkPosition stops this server if another server has seen it at a later position than the one with
// which it started.
func (s *server) checkPosition(h *link.Hello) error {
	if h.KnowsPosition <= s.startPosition {
		return nil
	}
	err := fmt.Errorf("%w: server %d knows that %s has come further than it is, so that is an older "+
		"copy. Start it with the latest folder, or with --replace and an empty one",
		ErrLost, h.Server, s.Data)
	s.stop(err)
	return err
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
