package server

import (
	"fmt"
	"maps"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
)

// clientSet are the connections to services, and what they play.
type clientSet struct {
	links       map[*link.Link]bool
	owner       map[uint32]*link.Link // of each source: its service, while it is there
	recovering  map[core.TxID]route
	querying    map[core.TxID]route // the stand-ins that wait for an outcome
	legacyCount int                 // sources since the start
}

// route is a service that finishes or asks about a transaction of another one.
type route struct {
	link    *link.Link
	at      time.Time
	dropped core.Set // acceptors that have said since the question that they have dropped it
}

func newClientSet() clientSet {
	return clientSet{
		links: map[*link.Link]bool{}, owner: map[uint32]*link.Link{},
		recovering: map[core.TxID]route{}, querying: map[core.TxID]route{},
	}
}

// addRoute notes a service for a transaction, and forgets old notes from time to time.
func addRoute(m map[core.TxID]route, tx core.TxID, l *link.Link) {
	m[tx] = route{l, time.Now(), m[tx].dropped}
	if len(m)%1000 == 0 {
		maps.DeleteFunc(m, func(_ core.TxID, in route) bool { return time.Since(in.at) > time.Minute })
	}
}

// checkDatabases refuses a service if one of its numbers means another database than in the
// connected services. Otherwise that service would look for prepared transactions in the wrong
// database, find none, and take them for finished.
func (c *clientSet) checkDatabases(h *link.Hello) error {
	for l := range c.links {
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
