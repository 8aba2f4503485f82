package server

import (
	"slices"
	"sync"

	"paxoscommit/internal/link"
)

// linkSet holds the open incoming connections. It is safe for concurrent use.
type linkSet struct {
	mu    sync.Mutex
	links []*link.Link
}

func (s *linkSet) add(l *link.Link) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.links = append(s.links, l)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.links = slices.DeleteFunc(s.links, func(other *link.Link) bool { return other == l })
	}
}

// closeIf closes the connections whose request matches.
func (s *linkSet) closeIf(matches func(*link.Hello) bool) {
	s.mu.Lock()
	links := slices.Clone(s.links)
	s.mu.Unlock()
	for _, l := range links {
		if matches(&l.Hello) {
			go l.Close() // with TLS it can wait for a peer that does not read
		}
	}
}
