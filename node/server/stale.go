package server

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"paxoscommit/internal/link"
)

// A peer that has seen a higher log position shows that a later copy of the data directory has run
// (M4). Either this directory is stale, or a clone of it has reached the peer. The two look alike.

const (
	staleRunbook = "docs/operations/runbook.md#a-server-was-restored-or-cloned"
	staleRemedy  = "this server with its latest data directory, or with --replace and an empty " +
		"one (" + staleRunbook + ")"
	laterCopyProblem = "a peer has seen a later copy of this data directory: restart no " +
		"server, stop any clone, and replace this server (" + staleRunbook + ")"
)

// checkPosition stops this server if a peer has seen a higher log position than the one with which
// it started. It applies to the first connection to each peer.
func (s *server) checkPosition(h *link.Hello) error {
	if h.PeerPosition <= s.startPosition {
		return nil
	}
	return s.stopAsStale(fmt.Sprintf("has log position %d, but server %d has seen %d",
		s.startPosition, h.Server, h.PeerPosition))
}

// stopAsStale stops this server with an ErrLost, and keeps it from starting again with this data
// directory. The reason completes a sentence whose subject is the directory.
func (s *server) stopAsStale(reason string) error {
	err := fmt.Errorf("%w: %s %s. Start %s", ErrLost, s.Data, reason, staleRemedy)
	s.stop(err)
	if err := s.markStale(reason); err != nil {
		s.Log.Error("cannot mark the data directory as stale: do not restart this server", "err", err)
	}
	return err
}

// staleMarker returns the path of the file that marks a stale directory. A simulated disk has none.
func (s *server) staleMarker() (path string, ok bool) {
	_, ok = s.Disk.(realDisk)
	return filepath.Join(s.Data, "stale"), ok
}

// markStale makes the verdict durable. Otherwise a supervisor restarts the server, and another peer
// admits it. It then votes, and its position rises until no peer objects (mutant
// server-stale-verdict-forgotten). The marker counts even if it is empty, so it needs no block of a
// full disk. It lists the reasons for the operator, because restarts can discard the first log.
func (s *server) markStale(reason string) error {
	path, ok := s.staleMarker()
	if !ok {
		return nil
	}
	defer s.watchdog.begin("create", s.Data)()
	marker, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, _ = marker.WriteString("It " + reason + ".\n") // best effort
	fileErr := errors.Join(marker.Sync(), marker.Close())
	dir, err := os.Open(s.Data) // even after fileErr, because the name alone suffices
	if err != nil {
		return errors.Join(fileErr, err)
	}
	return errors.Join(fileErr, dir.Sync(), dir.Close())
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
	reasons, _ := os.ReadFile(path) // best effort
	// No peer is asked, so a successor may exist, which --replace would evict.
	return fmt.Errorf("%w: %s is marked as stale. %sIf it has been replaced, leave this process "+
		"stopped. Otherwise start %s",
		ErrLost, s.Data, strings.ReplaceAll(string(reasons), "\n", " "), staleRemedy)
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
