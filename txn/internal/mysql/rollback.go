package mysql

import (
	"context"
	"strconv"
)

// xaRollback rolls back, and notes whether a non-transactional table keeps its changes.
func (t *Branch) xaRollback(ctx context.Context) error {
	_, err := t.exec(ctx, resolveSQL(false)+t.xid+"'")
	if err == nil {
		t.readWarnings(ctx)
	}
	return err
}

// readConflictWarnings must precede the next statement after a deadlock. The server has rolled back
// already, and does not repeat its warning at XA ROLLBACK.
func (t *Branch) readConflictWarnings(ctx context.Context) {
	if t.hasConflict && !t.exposed { // an exposed connection may have open rows
		t.hasConflict = false
		t.readWarnings(ctx)
	}
}

func (t *Branch) readWarnings(ctx context.Context) {
	warnings, _ := queryText(ctx, t.conn, "show warnings") // a failure does not undo the rollback
	for _, w := range warnings {
		if w[1] == strconv.Itoa(notRolledBack) && !t.keptChanges.Swap(true) {
			t.db.log.Error("rollback left changes in a non-transactional table, such as MyISAM",
				"database", t.db.Num, "xid", t.xid, "warning", w[2])
		}
	}
}

// HasKeptChanges implements rm.ChangeKeeper.
func (t *Branch) HasKeptChanges() bool { return t.keptChanges.Load() }
