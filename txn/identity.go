package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Each database has a schema "paxoscommit" with two small tables. They go wherever its data goes:
// through an upgrade, a dump, a backup and a failover.
//
//	identity   one row: what the database was called when the row was made, and random bits. The
//	           bits of a database that this one has replaced may follow
//	clusters   a row for each cluster that uses the database: the database's number in the cluster,
//	           the cluster's servers, and the mark in the names of its prepared transactions
//
// The first cluster of a name has no mark, so most transactions are called px1_shop_... A second
// cluster of that name, with servers of its own, gets a mark, as in px1_shop.k3_... So neither
// cluster touches what the other has prepared.

// registry is the contents of these tables, in memory.
type registry struct {
	name, bits string
	uses       []use // the rows of all clusters with this name
	write      bool  // name, bits or use has changed, and must be written
	use        use   // of this cluster; number 0 if it is not known yet
	random     func(n time.Duration) time.Duration
}

// use is a row of the table clusters.
type use struct {
	mark    string
	number  int
	servers string // the names of their folders, as far as they are known
}

// add adds a row. It skips number 0, which the outer join returns if there is no row.
func (r *registry) add(u use) {
	if u.number > 0 {
		r.uses = append(r.uses, u)
	}
}

// unregisteredError says that a database has no schema paxoscommit, and that the service may not
// make it. With MariaDB it can also mean that the schema exists, and the service may not use it.
type unregisteredError struct{ cure string }

func (e *unregisteredError) Error() string {
	return "it has no schema paxoscommit that this service may use, or make: have an administrator " +
		"run once: " + e.cure + ". Then start the services again"
}

// errOtherDatabase says that a database lacks the ID that this service has read before.
var errOtherDatabase = errors.New("this is another database, or it has lost its row")

// errFewServers says that too few servers have answered to tell whether a cluster is new.
var errFewServers = errors.New("the database does not know these servers, and a majority has not " +
	"answered yet")

// identify compares the row of the database with what this service knows, or makes it. After a
// restore from an older backup the service writes the same row again.
func (r *registry) identify(name, bits string) error {
	switch {
	case r.bits == "" && bits == "":
		r.name, r.bits, r.write = name, fmt.Sprintf("%x", int64(r.random(1<<62))), true
	case r.bits == "":
		r.name, r.bits, r.write = name, bits, true
	case bits != "" && strings.Fields(r.bits)[0] != strings.Fields(bits)[0]:
		return fmt.Errorf("this is another database than before: %s, and not %s", r.name, name)
	}
	return nil
}

// join finds this cluster's row among the rows with its name, or makes it. It recognises the row by
// the folder of a server, because two clusters never share a folder. A new row gets the mark that
// the service already uses, unless another cluster has that mark.
func (r *registry) join(cluster string, want use, isMajority bool) error {
	folders := strings.Fields(want.servers)
	for _, u := range r.uses {
		known := strings.Fields(u.servers)
		isKnown := func(folder string) bool { return slices.Contains(known, folder) }
		switch {
		case len(known) == 0 && !isMajority: // the next service may reach only other servers
			return errFewServers
		case len(known) > 0 && !slices.ContainsFunc(folders, isKnown):
			continue
		}
		if u.number != want.number {
			return wrongNumber(cluster, u, want.number)
		}
		for _, f := range folders {
			if !isKnown(f) {
				u.servers, r.write = strings.TrimSpace(u.servers+" "+f), true
			}
		}
		r.use = u
		return nil
	}
	if !isMajority {
		return errFewServers
	}
	r.use, r.write = want, true
	return r.mark(cluster)
}

// joinWithoutServers makes a row without servers, unless a row of this name exists. The first
// servers of that name take the row over later.
func (r *registry) joinWithoutServers(cluster string, number int) error {
	if len(r.uses) == 0 {
		r.use, r.write = use{number: number}, true
		return nil
	}
	for _, u := range r.uses {
		if u.number == number {
			return nil
		}
	}
	return wrongNumber(cluster, r.uses[0], number)
}

// wrongNumberError says that other services call a database by another number.
type wrongNumberError struct{ error }

func wrongNumber(cluster string, u use, number int) error {
	return &wrongNumberError{fmt.Errorf("it is database %d of cluster %q, and this service calls it "+
		"%d: give it the number that it has in all other services. If nothing is prepared, and %[3]d "+
		"is right from now on: update paxoscommit.clusters set number = %[3]d where "+
		"cluster = '%[2]s' and mark = '%[4]s'", u.number, cluster, number, u.mark)}
}

// mark gives the new row a free mark. The search starts at a random mark, because a database that
// was restored from a backup may have lost the rows of clusters that still run.
func (r *registry) mark(cluster string) error {
	const digits = "0123456789abcdefghijklmnopqrstuvwxyz"
	const all = len(digits) * len(digits)
	first := int(r.random(time.Duration(all)))
	for i := range all {
		taken := func(u use) bool { return u.mark == r.use.mark }
		if !slices.ContainsFunc(r.uses, taken) {
			return nil
		}
		n := (first + i) % all
		r.use.mark = string([]byte{digits[n/len(digits)], digits[n%len(digits)]})
	}
	return fmt.Errorf("too many clusters are called %q: remove the old ones from "+
		"paxoscommit.clusters, by their column since", cluster)
}

// register reads the identity of a database and this cluster's mark there, and writes them if they
// are missing. Until a server has answered it can learn only the identity. A service that may not
// make the schema goes on without both.
func (c *Client) register(ctx context.Context, rm uint8) error {
	c.mu.Lock()
	isBare := c.bare.Has(rm)
	name, bits := c.who[rm], c.bits[rm]
	folders, isMajority := c.way.servers()
	old, known := c.marks.Load(rm)
	mark, _ := old.(string)
	c.mu.Unlock()
	if isBare {
		return nil
	}
	want := use{mark, int(rm), strings.Join(folders, " ")}
	var now registry
	err := c.databases[rm].register(ctx, c.config.Cluster, func(r *registry) error {
		r.random = c.config.random
		err := r.identify(name, bits)
		switch {
		case err != nil:
		case len(folders) > 0:
			err = r.join(c.config.Cluster, want, isMajority)
		case isMajority:
			err = r.joinWithoutServers(c.config.Cluster, int(rm))
		}
		now = *r
		return err
	})
	if err == nil && known && now.use.mark != mark {
		err = fmt.Errorf("it knows this cluster by the mark %q now, and not by %q: start this service "+
			"again", now.use.mark, mark)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var none *unregisteredError
	if err != nil && !errors.As(err, &none) {
		return c.explainTwin(rm, now.bits, err)
	}
	if none != nil {
		c.bare = c.bare.With(rm)
		c.log.Warn("it stays unnoticed if this database gets another number in another service, or if "+
			"another cluster of this name uses it", "database", rm, "err", err)
		return nil
	}
	c.who[rm], c.bits[rm] = now.name, now.bits
	if (!c.joined || c.away[rm] != nil) && !known && now.use.number > 0 {
		c.marks.Store(rm, now.use.mark) // never later, because transactions use the mark by then
	}
	return nil
}

// checkNumber returns an error if a service without servers calls a database by another number than
// the cluster does. It writes no number down. Servers refuse such a service by themselves.
func (c *Client) checkNumber(ctx context.Context, rm uint8) (wrong error) {
	if len(c.config.Servers) > 0 {
		return nil
	}
	for other, name := range c.who {
		if other != rm && name == c.who[rm] { // explainTwin has the better error
			return nil
		}
	}
	// Client.register meets any other error again, and explains it.
	_ = c.databases[rm].register(ctx, c.config.Cluster, func(r *registry) error {
		wrong = r.joinWithoutServers(c.config.Cluster, int(rm))
		return errors.New("write nothing")
	})
	return wrong
}

// explainTwin replaces a wrongNumberError with a clearer error if this service has given two
// numbers to the same database.
func (c *Client) explainTwin(rm uint8, bits string, err error) error {
	var wrong *wrongNumberError
	for other := range c.databases {
		if other != rm && c.bits[other] == bits && errors.As(err, &wrong) {
			return fmt.Errorf("this service also calls it %d: want one number and one pool for a "+
				"database, and for all databases of one MariaDB server", other)
		}
	}
	return err
}
