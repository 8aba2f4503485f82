package server

import (
	"fmt"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
)

// checkDatabases refuses a service if one of its numbers means another database than in the
// connected services. Otherwise that service would look for prepared transactions in the wrong
// database, find none, and take them for finished.
func (s *server) checkDatabases(h *link.Hello) error {
	for l := range s.clients.links {
		if l.Hello.Source == h.Source {
			continue
		}
		for n, name := range h.Databases {
			if other := l.Hello.Databases[n]; name != "" && other != "" && name != other {
				return fmt.Errorf("database %d is %s here, and %s for other services: "+
					"each database has one number in all of them", n, name, other)
			}
		}
		for n, bits := range h.Bits {
			own, other := membership.DatabaseID(bits), membership.DatabaseID(l.Hello.Bits[n])
			if own != "" && other != "" && own != other {
				return fmt.Errorf("database %d is a copy of the one that other services use (its bits are "+
					"%s, not %s): connect all services to the same one, or give the copy a number that no "+
					"database has had", n, own, other)
			}
		}
	}
	return nil
}
