package audit

import (
	"context"
	"errors"
	"time"
)

// Carrier is a branch of a Store.
type Carrier interface {
	// Carry makes the branch insert r with its prepare or its decision. The database sets r.At.
	Carry(r Receipt)
}

// Store is a resource manager with the tables receipt, audit and lost.
type Store interface {
	// OpenAudit connects to the primary, outside of the application's pool and the recovery
	// connections (R9). It fails unless the database has this ID. timeout limits each request.
	OpenAudit(ctx context.Context, databaseID string, timeout time.Duration) (Session, error)

	// PeekReceipts returns the groups in which a transaction has a receipt, and those in which it is
	// listed as lost. It uses a recovery connection. A missing table counts as empty.
	PeekReceipts(ctx context.Context, tx string) (committed, lost []Group, err error)
}

// Errors of a Session.
var (
	ErrNoTables = errors.New("the tables for receipts are missing")
	ErrDenied   = errors.New("cannot use the tables for receipts")
	ErrNoAnchor = errors.New("the tables for receipts have no anchor yet")
	ErrBusy     = errors.New("another session holds the audit's lock")
	ErrPresent  = errors.New("a receipt has appeared during the audit")
)

// Session is a connection to a Store. Its methods fail once its server has restarted or was
// replaced. Reads see what has committed, and no method waits for a lock for more than a second.
type Session interface {
	Reader
	Writer

	// EnsureTables creates the tables if they are missing, and checks the privileges.
	EnsureTables(ctx context.Context) error

	// Update calls f in a transaction, and commits unless f fails. What f has read or written is then
	// durable (T4). A database runs one Update at a time; the others return ErrBusy.
	Update(ctx context.Context, f func() error) error

	Close()
}

// Reader has the queries of a Session.
type Reader interface {
	// Now reads the database's clock, in the unit of Position.At.
	Now(ctx context.Context) (int64, error)
	// Prepared returns the XIDs of all prepared branches.
	Prepared(ctx context.Context) ([]string, error)

	// Anchor returns ErrNoTables, ErrNoAnchor if the tables need Writer.AddAnchor, and another error
	// if they were emptied or restored apart from the rest of the schema.
	Anchor(ctx context.Context) (Anchor, error)
	// Newest returns the time of the newest receipt in each group of a cluster, or ErrNoTables.
	Newest(ctx context.Context, cluster string) (map[Group]int64, error)
	// Page returns the first limit receipts after a position and before a time, in order.
	Page(ctx context.Context, g Group, after Position, before int64, limit int) ([]Receipt, error)
	// DirtyPage is Page at read uncommitted. It may be empty if Prepared never misses a branch.
	DirtyPage(ctx context.Context, g Group, after Position, before int64, limit int) ([]Receipt, error)
	// Find returns the receipts of these transactions. It may omit their notes.
	Find(ctx context.Context, g Group, ids []string) ([]Receipt, error)

	// AllCursors returns the cursors of a cluster, and Cursors those of one group.
	AllCursors(ctx context.Context, cluster string) (map[Cursor]Position, error)
	Cursors(ctx context.Context, g Group) (map[Cursor]Position, error)

	// Listed returns those of these transactions that are in the table lost, repaired or not.
	Listed(ctx context.Context, g Group, ids []string) ([]string, error)
	// FindLosses returns the rows of the table lost with these IDs, in g and in g.Withdrawn().
	FindLosses(ctx context.Context, g Group, ids []string) ([]Loss, error)
	// PageLosses returns the first limit rows of a period that follow an ID, in the order of IDs.
	PageLosses(
		ctx context.Context, g Group, from, before int64, after string, limit int,
	) ([]Loss, error)
	// LossGroups returns the groups of all rows, in all clusters.
	LossGroups(ctx context.Context) ([]Group, error)
	// Unrepaired counts a cluster's unrepaired losses.
	Unrepaired(ctx context.Context, cluster string) (int, error)
	// Reappeared returns up to limit of those whose receipt exists.
	Reappeared(ctx context.Context, cluster string, limit int) (map[Group][]string, error)
}

// Writer has the statements that need Session.Update. No list is empty.
type Writer interface {
	// AddAnchor does nothing if the anchor exists.
	AddAnchor(ctx context.Context) error
	// Probe inserts receipts at time 0, and undoes that. It returns ErrPresent if one exists, and
	// times out if an open or prepared transaction has inserted one.
	Probe(ctx context.Context, g Group, ids []string) error
	AddLosses(ctx context.Context, losses []Loss) error
	// DeleteLosses spares a row that an operator has repaired.
	DeleteLosses(ctx context.Context, g Group, ids []string) error
	DeleteReceipts(ctx context.Context, g Group, ids []string) error
	SetCursor(ctx context.Context, c Cursor, p Position) error
}

// Cursor is the key of a row in the table audit. Its Position refers to the receipts in Database.
type Cursor struct {
	Group    Group
	Database uint8
	Kind     Kind
}

// Kind says what has happened to the receipts up to a cursor.
type Kind string

// The kinds that are stored.
const (
	Early   Kind = "early"   // checked, except those that were in doubt or committed late
	Final   Kind = "final"   // all checked
	Expired Kind = "expired" // deleted; Database is the cursor's own
)
