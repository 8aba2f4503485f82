package server

import (
	"errors"
	"fmt"
)

// A source that one server makes alone has three parts: the number of the server, of its start, and
// of the service since that start. So no two services ever get the same source, even after crashes,
// as long as no server loses its folder. A server makes sources only if too many others are too old
// to draw them: see sources.go.
const (
	legacyCountBits = 12
	startsBits      = 16
	maxLegacyCount  = 1<<legacyCountBits - 1
	maxStarts       = 1<<startsBits - 1
)

// allocateLegacyRange returns a source that this server has never given out. When the sources of this start
// are used up, it restarts the process, which raises the number of the start.
func (s *server) allocateLegacyRange() (uint32, error) {
	if s.members.IsReplacement() { // only the lost folder knew which were given out
		return 0, errors.New("this server has replaced a lost one, and the others are too old to draw " +
			"ids with it: upgrade them")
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
		return 0, fmt.Errorf("server %d has started %d times, and has no ids left for new services",
			s.ID, starts)
	}
	s.clients.legacyCount++
	life := uint32(s.ID)<<startsBits | uint32(starts)
	return life<<legacyCountBits | uint32(s.clients.legacyCount), nil
}
