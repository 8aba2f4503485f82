package server

import (
	"fmt"
	"slices"
	"strings"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// checkDatabases refuses a service if one of its numbers means another database than in the
// connected services. Otherwise that service would look for prepared transactions in the wrong
// database, find none, and take them for finished.
func (s *server) checkDatabases(h *link.Hello) error {
	for l := range s.services.links {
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
			own, other := drawn(bits), drawn(l.Hello.Bits[n])
			if own != "" && other != "" && own != other {
				return fmt.Errorf("database %d is a copy of the one that other services use (its bits are "+
					"%s, not %s): connect all services to the same one, or give the copy a number that no "+
					"database has had", n, own, other)
			}
		}
	}
	return nil
}

// drawn returns the bits that a database has drawn itself, without those of databases that it has
// replaced: see link.Hello.
func drawn(bits string) string {
	own, _, _ := strings.Cut(bits, " ")
	return own
}

// database is what tells one database from another.
type database struct {
	Name    string `json:"name,omitempty"`
	Bits    string `json:"bits,omitempty"`
	Retired bool   `json:"retired,omitempty"` // it never comes back
}

// inUse returns the databases that services have named, without those that are retired. It takes no
// turn, so it also answers while the disk hangs.
func (f *folders) inUse() core.Set { return core.Set(f.used.Load()) }

// takeDatabase takes a note about a database.
func (f *folders) takeDatabase(number uint8, db database) {
	f.databases[number] = db
	used := f.inUse().With(number)
	if db.Retired {
		used = used.Without(number)
	}
	f.used.Store(uint64(used))
}

// meet writes down the bits of a service's databases. It refuses the service if a number belongs to
// a database with other bits. So a new, empty database cannot take the number of a database that is
// away, even while no other service is connected.
func (f *folders) meet(h *link.Hello) error {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	for n, known := range f.databases {
		if h.Retired.Has(n) && !known.Retired {
			known.Retired = true
			if err := f.write(folderNote{Database: n, database: known}); err != nil {
				return err
			}
		}
	}
	for n, bits := range h.Bits {
		own, known := database{Name: h.Databases[n], Bits: drawn(bits)}, f.databases[n]
		if own.Bits == "" || own.Bits == known.Bits {
			continue
		}
		if known.Bits != "" && !slices.Contains(strings.Fields(bits), known.Bits) {
			return fmt.Errorf("number %d belongs to another database: %s with the bits %s, and this is %s "+
				"with the bits %s. Connect to that one, or give this one a number that no database has had. "+
				"If this one replaces it for ever, start the services again after this statement in it: "+
				"update paxoscommit.identity set bits = '%s %s'",
				n, known.Name, known.Bits, own.Name, own.Bits, bits, known.Bits)
		}
		if err := f.write(folderNote{Database: n, database: own}); err != nil {
			return err
		}
	}
	return nil
}
