package server

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"paxoscommit/internal/link"
)

// dialPeers maintains a connection to each peer. Messages flow only from this server to the peer on
// that connection.
func (s *server) dialPeers(ctx context.Context, group *sync.WaitGroup) {
	for i := range s.Servers {
		if i+1 == s.ID {
			continue
		}
		var checked atomic.Bool
		d := s.dialer(i + 1)
		d.Greet = func() link.Hello {
			h := s.hello()
			if !checked.Load() { // the peer would echo a higher position, and fail checkPosition
				h.Position = s.startPosition
			}
			return h
		}
		d.Welcome = func(h *link.Hello) error {
			if checked.Load() {
				return nil
			}
			if err := s.checkPosition(h); err != nil {
				return err
			}
			checked.Store(true)
			s.verifiedBy <- i + 1
			return nil
		}
		d.Changed = func(err error) {
			if err != nil && s.isVoter() {
				s.stopIfLogFailed(s.members.PersistPosition(i + 1))
			}
			d.Report(s.Log, err)
		}
		group.Go(func() { s.peers[i].Dial(ctx, d) })
		group.Go(func() { s.syncWithPeer(ctx, i+1) })
	}
}

// syncWithPeer reports this server's log position to a peer whenever it has changed (M4). It also
// fetches the ID ranges that this server has missed: at startup, and whenever a message names an
// unknown range.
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
		if s.isVoter() { // a directory that may be stale must not change: see rejoin
			h.From = next
		}
		answer, err := s.dialer(number).Exchange(ctx, &h)
		if err != nil {
			continue
		}
		reported, isSynced = h.Position, h.From > 0 && len(answer.IDRanges) == 0
		next += len(answer.IDRanges)
		s.stopIfLogFailed(s.members.AddRanges(answer.IDRanges))
	}
}

// checkPosition stops this server if a peer has seen a higher log position than the one with which
// it started (M4).
func (s *server) checkPosition(h *link.Hello) error {
	if h.PeerPosition <= s.startPosition {
		return nil
	}
	err := fmt.Errorf("%w: %s has log position %d, but server %d has seen %d. Start this server with "+
		"its latest data directory, or with --replace and an empty one",
		ErrLost, s.Data, s.startPosition, h.Server, h.PeerPosition)
	s.stop(err)
	return err
}
