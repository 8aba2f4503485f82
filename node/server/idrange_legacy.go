package server

import (
	"errors"
	"fmt"
)

// A legacy ID range is allocated by one server alone. It consists of the server number (4 bits),
// the server's start count, and a counter since that start. So it is unique across crashes, but
// only while no server loses its data directory. A server falls back to legacy ranges when too many
// peers run a version that cannot register ranges.
const (
	legacyCountBits = 12
	startsBits      = 16
	maxLegacyCount  = 1<<legacyCountBits - 1
	maxStarts       = 1<<startsBits - 1
)

// allocateLegacyRange returns a range that this server has never allocated. When the counter is
// exhausted, it restarts the state machine, which increments the start count.
func (s *server) allocateLegacyRange() (uint32, error) {
	if s.members.IsReplacement() { // only the lost data directory knew which were allocated
		return 0, errors.New("this server is a replacement, and its peers are too old to allocate ID " +
			"ranges with it: upgrade them")
	}
	if s.clients.legacyCount == maxLegacyCount {
		if err := errors.Join(s.process.Crash(), s.process.Start()); err != nil {
			s.host.Fail(err)
			return 0, err
		}
		s.clients.legacyCount = 0
	}
	starts := s.process.Starts()
	if starts > maxStarts {
		return 0, fmt.Errorf("server %d has no legacy ID ranges left after %d starts: upgrade its peers",
			s.ID, starts)
	}
	s.clients.legacyCount++
	life := uint32(s.ID)<<startsBits | uint32(starts)
	return life<<legacyCountBits | uint32(s.clients.legacyCount), nil
}
