package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/xid"
)

// member is a database during one pass.
type member struct {
	Database
	Session
	config *Config

	// From the survey.
	now        int64
	newest     map[Group]int64
	cursors    map[Cursor]Position
	anchor     Anchor
	lossGroups []Group // only with pass.readsLosses

	hasAwaited          bool
	inDoubt             []xid.XID // see awaitPrepared
	areRollbacksDurable bool      // see sweep.confirmResolved
	isLocked            bool      // an update has waited in vain, so the others need not

	failure   error // the first reason why its audit is incomplete
	uncovered error // the first such reason that is normal for a client with only some databases
}

func (db *member) fail(err error) { db.failure = cmp.Or(db.failure, err) }

func (db *member) close() {
	if db.Session != nil {
		db.Close()
	}
}

// ownPrepared returns the prepared branches of the cluster and its namesakes.
func (db *member) ownPrepared(ctx context.Context) (own []xid.XID, err error) {
	all, err := db.Prepared(ctx)
	for _, text := range all {
		x, ok := xid.Parse(text)
		if cluster, _, _ := strings.Cut(x.Cluster, "."); ok && cluster == db.config.Cluster {
			own = append(own, x)
		}
	}
	return own, err
}

// awaitPrepared waits for the branches that are prepared now, once in a pass. Those that stay are
// in doubt. Any later branch has a receipt that is too young for this pass's final sweeps.
func (db *member) awaitPrepared(ctx context.Context) error {
	if db.hasAwaited {
		return nil
	}
	awaited, err := db.ownPrepared(ctx)
	for retry := backoff(ctx, db.config.Patience()); err == nil && len(awaited) > 0 && retry(); {
		var still []xid.XID
		still, err = db.ownPrepared(ctx)
		isPrepared := map[xid.XID]bool{}
		for _, x := range still {
			isPrepared[x] = true
		}
		awaited = slices.DeleteFunc(awaited, func(x xid.XID) bool { return !isPrepared[x] })
	}
	db.hasAwaited, db.inDoubt = err == nil, awaited
	return err
}

// inDoubtError returns an error if an in-doubt branch may hide a receipt with these writers.
func (db *member) inDoubtError(writers core.Set) error {
	for _, x := range db.inDoubt {
		if writers&^x.Participants == 0 {
			return fmt.Errorf("database %d: transaction %s is in doubt: see docs/operations/in-doubt.md",
				db.Number, x.ID())
		}
	}
	return nil
}

// update is Session.Update, repeated while another session gets in its way.
func (db *member) update(ctx context.Context, f func() error) error {
	for retry := backoff(ctx, db.config.Timeout); ; {
		err := db.Update(ctx, f)
		if !errors.Is(err, ErrBusy) && !errors.Is(err, ErrPresent) {
			return err
		}
		if db.isLocked || !retry() {
			db.isLocked = true
			return err
		}
	}
}

// backoff returns a function that pauses, and reports whether there is time for another attempt.
func backoff(ctx context.Context, limit time.Duration) (retry func() bool) {
	begun, pause := time.Now(), 10*time.Millisecond
	return func() bool {
		if time.Since(begun) > limit {
			return false
		}
		pause = min(2*pause, time.Second)
		select {
		case <-time.After(pause):
			return true
		case <-ctx.Done():
			return false
		}
	}
}
