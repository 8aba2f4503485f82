package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"paxoscommit/internal/link"
)

// A peer that has seen a higher log position shows that a later copy of the data directory has run
// (M4). Either this directory is stale, or a clone of it has reached the peer. The two look alike.

const staleRunbook = "docs/operations/runbook.md#a-server-was-restored-or-cloned"

// checkPosition stops this server if a peer has seen a higher log position than the one with which
// it started. It applies to the first connection to each peer.
func (s *server) checkPosition(h *link.Hello) error {
	if h.PeerPosition <= s.startPosition {
		return nil
	}
	err := fmt.Errorf("%w: %s has log position %d, but server %d has seen %d. Start this server with "+
		"its latest data directory, or with --replace and an empty one",
		ErrLost, s.Data, s.startPosition, h.Server, h.PeerPosition)
	s.stop(err)
	if err := s.markStale(); err != nil {
		s.Log.Error("cannot mark the data directory as stale: do not restart this server", "err", err)
	}
	return err
}

// staleMarker returns the path of the file that marks a stale directory. A simulated disk has none.
func (s *server) staleMarker() (path string, ok bool) {
	_, ok = s.Disk.(realDisk)
	return filepath.Join(s.Data, "stale"), ok
}

// markStale makes the verdict of checkPosition durable. Otherwise a supervisor restarts the server,
// and another peer admits it. It then votes, and its position rises until no peer objects (mutant
// server-stale-verdict-forgotten). The marker is an empty file, which needs no block of a full
// disk, and which an operator can delete if a clone has caused the verdict.
func (s *server) markStale() error {
	path, ok := s.staleMarker()
	if !ok {
		return nil
	}
	defer s.watchdog.begin("create", s.Data)()
	if err := syncFile(path, os.O_WRONLY|os.O_CREATE); err != nil {
		return err
	}
	return syncFile(s.Data, os.O_RDONLY)
}

// syncFile opens a file or a directory, and makes it durable.
func syncFile(path string, flag int) error {
	file, err := os.OpenFile(path, flag, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}

// checkStaleMarker returns an ErrLost if an earlier start has found the data directory stale.
func (s *server) checkStaleMarker() error {
	path, ok := s.staleMarker()
	if !ok {
		return nil
	}
	defer s.watchdog.begin("stat", s.Data)()
	switch _, err := os.Lstat(path); {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return fmt.Errorf("%w: %s is marked as stale, because a peer has seen a later copy of it. Start "+
		"this server with its latest data directory, or with --replace and an empty one (%s)",
		ErrLost, s.Data, staleRunbook)
}

// noteLaterCopy reports a peer that has seen a higher log position than this running server has, as
// after a snapshot with memory is resumed. The server keeps running, or clones could stop a healthy
// majority (mutant server-clone-stops-original). The report lasts until the process exits: new
// writes raise the position, but bring back no lost promise.
func (s *server) noteLaterCopy(h *link.Hello) {
	if !s.isVoter() { // its position does not include the transaction log yet
		return
	}
	if position := s.position(); h.PeerPosition > position && !s.hasLaterCopy.Swap(true) {
		s.Log.Error(laterCopyProblem, "number", h.Server, "seen", h.PeerPosition, "position", position)
	}
}

const laterCopyProblem = "a peer has seen a later copy of this data directory: restart no " +
	"server, stop any clone, and replace this server (" + staleRunbook + ")"
