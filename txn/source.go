package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"paxoscommit/core"
)

// Without servers the databases keep the decisions. The schema of identity.go then has two more
// tables:
//
//	source     a row for each client and minute: random bits that begin the ids of its transactions,
//	           and the databases that may wait for decisions on them. Each of those databases holds
//	           a twin: a row with the negated id, which names the database that decides
//	decision   a row for each transaction that this database has decided
//
// A database writes a decision only if it has the source. So a database that lacks the source
// decides nothing and gives no answer. For example, it may have taken the address of another
// database for a while, or have been restored from an old backup. And once a source is dropped with
// all its decisions, no late commit can bring a decision back.

// keeper stores decisions in a database. It reports a decision only when that is durable.
type keeper interface {
	// createTables creates the tables that are missing.
	createTables(ctx context.Context) error
	// addSource writes a source row, and makes the tables if they are missing. It returns
	// errRangeExists if the row is there already.
	addSource(ctx context.Context, s sourceRow) error
	// oldSources returns a cluster's sources that are older than age, by the database's clock. If
	// there are more than limit, it returns a random sample.
	oldSources(ctx context.Context, cluster string, age time.Duration, limit int) ([]sourceRow, error)
	// dropSource drops a source and its decisions if isOver returns nil. Meanwhile no other decision
	// of that source can commit.
	dropSource(ctx context.Context, id int64, isOver func() error) error
	// knows tells whether there is a source of that number.
	knows(ctx context.Context, id int64) (bool, error)
	// decided returns the decision. If there is none and must is true, it writes the row "aborted",
	// whose key makes a late commit fail. If there is none and must is false, it returns NoValue.
	decided(ctx context.Context, tx core.TxID, must bool) (core.Value, error)
	// makeDurable returns when all that this database has shown is durable.
	makeDurable(ctx context.Context) error
}

type sourceRow struct {
	id      int64
	cluster string
	members string // such as "1=bits 2=bits"; older versions write ":", and no twins
}

// errNoSource says that a database lacks the source, so it has no decision and can write none.
var errNoSource = errors.New("the database does not know the service that began the transaction")

// errBarred says that a commit came too late: another service has written the row "aborted".
var errBarred = errors.New("others have waited for long enough")

// A source may be dropped after a day. If a wrong clock drops it too early, transactions abort, but
// no data is lost. idrange.go says how a client takes new ones.

// Arguments of keeper.oldSources.
const (
	anyAge  = -time.Hour
	noLimit = math.MaxInt32
)

// bitsOf returns the random bits of a database, without those of one that it has replaced.
func (c *Client) bitsOf(rm uint8) string {
	bits, _, _ := strings.Cut(c.bits[rm], " ")
	return bits
}

// clean drops, from time to time, the decisions that no database can ask for any more. One
// goroutine cleans all databases, because it holds the only spare session of one database while it
// looks into another. Two such goroutines could wait for each other.
func (c *serverless) clean(ctx context.Context) {
	for sleep(ctx, c.config.random(2*c.config.hour)) {
		for rm := range c.databases {
			working, cancel := context.WithTimeout(ctx, time.Minute)
			err := c.dropSources(working, rm)
			if cancel(); err != nil && ctx.Err() == nil {
				c.log.Warn("cannot delete expired decision records", "database", rm, "err", err)
			}
		}
	}
}

// dropExpired drops up to limit sources that are older than age, unless they are needed.
func (c *serverless) dropExpired(
	ctx context.Context, rm uint8, age time.Duration, limit int,
) error {
	db := c.databases[rm]
	old, err := db.oldSources(ctx, c.config.Cluster, age, limit)
	for _, s := range old {
		e := c.isOver(ctx, rm, s) // check before holding db's session, because another database may hang
		if e == nil {
			e = db.dropSource(ctx, s.id, func() error { return c.isOver(ctx, rm, s) })
		}
		if !errors.Is(e, errNeeded) {
			err = cmp.Or(err, e)
		}
		if ctx.Err() != nil {
			break
		}
	}
	return err
}

func (c *serverless) dropSources(ctx context.Context, rm uint8) error {
	if err := c.dropExpired(ctx, rm, 24*c.config.hour, noLimit); err != nil {
		return err
	}
	stale, err := c.databases[rm].oldSources(ctx, c.config.Cluster, 7*24*c.config.hour, noLimit)
	if len(stale) > 0 {
		c.log.Error("keeps old decisions for databases that no service reaches, or that were restored: "+
			"read \"A database never comes back\" in docs/operations/runbook.md", "database", rm,
			"sources", len(stale), "for", stale[0].members)
	}
	return err
}

var errNeeded = errors.New("a database may still ask for decisions of this source")

// isOver returns nil if no other database holds a prepared transaction of a source. Without this
// check, a database that comes back after days would never hear that it must commit.
func (c *serverless) isOver(ctx context.Context, decider uint8, s sourceRow) error {
	for _, member := range strings.Fields(s.members) {
		rm, bits := cutMember(member)
		c.mu.Lock()
		isHere := c.databases[rm] != nil && c.away[rm] == nil &&
			bits != "" && c.bitsOf(rm) == bits
		c.mu.Unlock()
		if !isHere { // leave the source to a service that has this database
			return errNeeded
		}
		isNeeded, err := c.isNeeded(ctx, c.databases[rm], decider, s.id,
			strings.Contains(member, "="))
		if err != nil {
			return fmt.Errorf("database %d: %w", rm, err)
		}
		if isNeeded {
			return errNeeded
		}
	}
	return nil
}

// cutMember returns the number and the random bits of a database in sourceRow.members.
func cutMember(member string) (rm uint8, bits string) {
	i := max(strings.IndexAny(member, "=:"), 0)
	n, _ := strconv.Atoi(member[:i])
	return uint8(n), strings.TrimLeft(member[i:], "=:")
}

// isNeeded tells whether db may still ask for decisions of a source. It is not enough that db holds
// nothing prepared, because db may be an old copy with the same bits. Such a copy lacks the twin
// rows of newer sources, so a source whose twin is missing counts as needed. A twin (id < 0) is
// needed as long as its source exists.
func (c *serverless) isNeeded(
	ctx context.Context, db Database, decider uint8, id int64, hasTwin bool,
) (bool, error) {
	if hasTwin {
		isKnown, err := db.knows(ctx, -id)
		if err != nil || isKnown != (id > 0) {
			return true, err
		}
	}
	names, err := db.prepared(ctx, 0, c.decidedNames())
	if err == nil {
		err = db.makeDurable(ctx)
	}
	for _, name := range names {
		p, members, ok := c.parseName(name)
		source, _ := rowOf(p.tx)
		if !ok || source == id && decides(members, decider) {
			return true, err
		}
	}
	return false, err
}
