package server

import (
	"context"
	"fmt"
	"slices"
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
			err := s.checkStoreIDs(h)
			if err == nil && !checked.Load() {
				if err = s.checkPosition(h); err == nil {
					checked.Store(true)
					s.verifiedBy <- i + 1
				}
			}
			return err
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

// checkStoreIDs compares the store IDs in a peer's response with those on record (M1). This server
// stops with ErrLost in two cases:
//   - The store ID that it knows for the peer has been replaced, so its own data directory is
//     stale.
//   - The peer knows this server by a store ID that is neither the current nor a replaced one, so
//     the data directory has been lost or replaced.
//
// After any other mismatch it only rejects the connection.
func (s *server) checkStoreIDs(h *link.Hello) error {
	known, replaced := s.members.StoreIDs()[int(h.Server)], s.members.Replaced()
	switch {
	case known != "" && h.StoreID != "" && h.StoreID != known &&
		slices.Contains(h.ReplacedStores, known):
		err := fmt.Errorf("%w: %s predates the replacement of server %d. Start this server with its "+
			"latest data directory, or with --replace and an empty one", ErrLost, s.Data, h.Server)
		s.stop(err)
		return err
	case known != "" && h.StoreID != "" && h.StoreID != known:
		return fmt.Errorf("%w: server %d has an unknown store ID", link.ErrRefused,
			h.Server)
	case h.PeerStoreID == "" || h.PeerStoreID == s.members.ID():
		return nil
	case slices.Contains(replaced, h.PeerStoreID):
		return fmt.Errorf("server %d has a stale data directory", h.Server)
	}
	err := fmt.Errorf("%w: server %d knows server %d by another store ID than that of %s. Start this "+
		"server with its own data directory. If that is permanently lost, start it with --replace and "+
		"an empty one", ErrLost, h.Server, s.ID, s.Data)
	if s.Replace && !s.Disk.Has(s.Data) {
		err = fmt.Errorf("%w: another process has replaced server %d first. Leave that one running, and "+
			"delete %s", ErrLost, s.ID, s.Data)
	}
	s.stop(err)
	return err
}
