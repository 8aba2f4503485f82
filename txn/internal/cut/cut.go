// Package cut takes one snapshot in each of several databases, such that together they form a
// consistent cut: every transaction is in all of them or in none. It sends no SQL.
//
// Writers do nothing for it. In last-resource mode a transaction commits by writing a decision
// record, so a reader can delay all commit points with one lock in each last resource: the gate.
//
//  1. Take the turn in each database of the cut, and in each last resource that decides for one.
//  2. Lock their gates. From now on no transaction of these databases is decided.
//  3. Drain: wait until no committed transaction has a prepared branch left.
//  4. Take the snapshots.
//  5. Unlock the gates, which confirms that they were locked throughout.
//  6. Verify that nothing could bypass the gates, and that each server is still the primary.
//  7. Keep the turn for a pause, so that writers have most of the time.
//
// Time limits only protect writers. If one ends a gate early, step 5 fails, and the reader begins
// again. docs/internals/views.md states the invariants V1 to V9, which the comments cite.
package cut

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
)

const (
	// GateLimit is how long a database waits for the gate's lock at most, and how long it leaves the
	// gate locked for a reader that sends nothing. MySQL can express nothing shorter.
	GateLimit = time.Second
	// TurnLimit is how long a database leaves the turn to a reader that sends nothing. It exceeds the
	// longest pause.
	TurnLimit = 10 * GateLimit
)

var (
	// ErrBusy means that another reader has the turn.
	ErrBusy = errors.New("another View has the turn")
	// ErrServers means that the cluster uses Paxos Commit mode, whose commit point no gate blocks.
	ErrServers = Permanent(errors.New("a service of this cluster uses Paxos Commit servers, and " +
		"View needs last-resource mode: see docs/transactions/views.md"))
	// ErrEnded means that the application has ended a snapshot's transaction.
	ErrEnded = errors.New("a statement has ended the transaction, so later ones saw no snapshot")
	// ErrOtherServer means that a snapshot connection does not see the token of the gate.
	ErrOtherServer = errors.New("the gate has expired, or the pool leads to more than one server: " +
		"send all of its connections to the primary")
)

// Permanent marks an error that another attempt cannot cure.
func Permanent(err error) error { return permanentError{err} }

type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

// CheckPool returns an error if a pool's limit leaves writers no connection beside the two of a cut
// and the reserved ones. A limit of 0 is none.
func CheckPool(limit, reserved int) error {
	if want := reserved + 3; limit > 0 && limit < want {
		return Permanent(fmt.Errorf("its pool is limited to %d connections: allow at least %d",
			limit, want))
	}
	return nil
}

// Attempt is what the two connections to a database share.
type Attempt struct {
	// Cluster is the validated name of the cluster.
	Cluster string
	// Token is random. A Gate holds a lock of this name, by which a Snapshot recognizes its server.
	Token int64
	// DatabaseID is the ID that the client has read from this database's catalog.
	DatabaseID string
}

// Database is a participant that has snapshots. Neither method may use the connection of recovery,
// whose users take databases in another order.
type Database interface {
	// TakeTurn takes a connection and the database's turn. It returns ErrBusy instead of waiting for
	// the turn. After an error it holds nothing.
	TakeTurn(ctx context.Context, a Attempt) (Gate, error)
	// BeginSnapshot takes a connection, even behind a pooler, and begins a read-only transaction that
	// has no snapshot yet. After an error it holds nothing.
	BeginSnapshot(ctx context.Context, a Attempt) (Snapshot, error)
}

// Catalog tells who decides the transactions of a database.
type Catalog interface {
	// Markers returns at least one marker row for each last resource that has one and is not in
	// known. It returns ErrServers if the cluster is registered with servers.
	Markers(ctx context.Context, known core.Set) ([]Marker, error)
}

// Marker is what a marker row says about the last resource of its ID range.
type Marker struct {
	Decider    uint8
	DatabaseID string // empty if the writer did not know it
}

// Deciders returns the last resources that these markers name.
func Deciders(markers []Marker) (set core.Set) {
	for _, m := range markers {
		set = set.With(m.Decider)
	}
	return set
}

// Key is the primary key of a decision record.
type Key struct{ Range, Seq int64 }

// Gate is a session that holds the turn of a database. Its reads see the latest commits.
type Gate interface {
	Catalog
	// Lock waits until no decision record is being written, and makes new ones wait. The database
	// itself enforces GateLimit.
	Lock(ctx context.Context) error
	// Unlock is called after every Lock, and keeps the turn. After a successful Lock, it returns nil
	// only if the lock was held until now.
	Unlock(ctx context.Context) error
	// Prepared returns the XIDs of all prepared branches. A branch stays listed until new snapshots
	// see its commit.
	Prepared(ctx context.Context) ([]string, error)
	// Committed returns those of the keys that have a commit record.
	Committed(ctx context.Context, keys []Key) ([]Key, error)
	// Ranges returns those of the ID ranges that the database has. The gate is unlocked.
	Ranges(ctx context.Context, ids []int64) ([]int64, error)
	// Barrier commits a write on the gate's server, and returns nil once that is durable and
	// replicated. It fails on a replica, and on a server with another database ID.
	Barrier(ctx context.Context) error
	// Release ends the turn, and gives the connection up.
	Release(ctx context.Context)
}

// Snapshot is a read-only transaction. Its Catalog reads the snapshot.
type Snapshot interface {
	Catalog
	// Branch returns the transaction, only for the application's handles.
	Branch() rm.Branch
	// Take fixes what the transaction sees. It returns ErrOtherServer unless its server has the lock
	// of Attempt.Token.
	Take(ctx context.Context) error
	// Check ends the application's use, and returns nil only if all its statements saw the snapshot.
	Check(ctx context.Context) error
	// Release ends the transaction, and gives the connection up.
	Release(ctx context.Context)
}

// Snapshots has one snapshot for each database of a cut, by number.
type Snapshots [core.MaxRMs + 1]Snapshot

// Check calls Check of each snapshot.
func (s *Snapshots) Check(ctx context.Context) error {
	return each(s.members(), func(n uint8) error { return s[n].Check(ctx) })
}

// Release calls Release of each snapshot, with this much time to finish.
func (s *Snapshots) Release(timeout time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_ = each(s.members(), func(n uint8) error { s[n].Release(ctx); return nil })
}

func (s *Snapshots) members() (set core.Set) {
	for n, snapshot := range s {
		if snapshot != nil {
			set = set.With(uint8(n))
		}
	}
	return set
}
