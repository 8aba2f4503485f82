package txn

import (
	"context"
	"fmt"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5/pgconn"
)

// Each set of writers among three participants gets exactly the receipts of R1.
func TestReceiptsOfEachSetOfWriters(t *testing.T) {
	for _, isPaxos := range []bool{false, true} {
		runAuditLab(t, isPaxos, 3, func(l *auditLab) {
			c, all := l.open(), core.FullSet(3)
			for writers := range all + 1 {
				for i := range 8 { // every fourth transaction uses Finally
					tx, err := l.begin(l.ctx, c, writers, all&^writers)
					l.NoError(err)
					isIDKnown, want := i < 4, writers
					if isIDKnown {
						tx.ID()
					}
					if writers.Len() == 1 && (isPaxos || !isIDKnown || writers.Has(3)) {
						want = 0
					}
					l.NoError(tx.Commit(l.ctx))
					l.locked(func() {
						var got core.Set
						for _, d := range l.dbs {
							for _, r := range d.tables.Receipts {
								l.Equal(writers, r.Group.Writers())
								got = got.With(uint8(d.n))
							}
							d.tables.Receipts = nil
						}
						l.Equal(want, got, "servers %t, writers %v, case %d", isPaxos, writers, i)
					})
				}
			}
		})
	}
}

// A write in a function or a CTE shows in no command tag, so Commit must ask before it overlaps.
func TestHiddenWriterGetsReceiptDespiteFinally(t *testing.T) {
	runAuditLab(t, false, 3, func(l *auditLab) {
		c := l.open()
		tx := l.write(c)
		tx.branches[2].Branch = hiddenWriter{tx.branches[2].Branch.(*simTx)}
		l.NoError(tx.Finally(c.config.Databases[2], func(context.Context) error { return nil }))
		l.NoError(tx.Commit(l.ctx))
		var receipts []audit.Receipt
		l.locked(func() { receipts = l.dbs[1].tables.Receipts })
		l.Len(receipts, 1)
	})
}

type hiddenWriter struct{ *simTx }

func (hiddenWriter) Activity() rm.Activity { return rm.MaybeWritten }

func TestSetNoteInFinallyIsIgnored(t *testing.T) {
	runAuditLab(t, true, 2, func(l *auditLab) {
		c := l.open()
		tx := l.write(c)
		tx.SetNote("in time")
		l.NoError(tx.Finally(c.config.Databases[1], func(context.Context) error {
			tx.SetNote("too late")
			return nil
		}))
		l.NoError(tx.Commit(l.ctx))
		l.locked(func() { l.Equal("in time", l.dbs[0].tables.Receipts[0].Note) })
	})
}

func TestOnlyDuplicateReceiptEndsIDRange(t *testing.T) {
	duplicate := &pgconn.PgError{Code: "23505", Message: "receipt_tx_writers"}
	for _, isPaxos := range []bool{false, true} {
		runAuditLab(t, isPaxos, 2, func(l *auditLab) {
			c := l.open()
			tx := l.write(c)
			defer tx.Rollback()
			hasLeft := c.lastResource.allocatorFor(tx.participants).isUnknown.Load
			tx.leaveRangeIfReused(aborted(errGaveUp))
			l.False(hasLeft())
			tx.leaveRangeIfReused(aborted(duplicate))
			l.Equal(!isPaxos, hasLeft())
		})
	}
}

func TestOpenPreparesTablesForReceipts(t *testing.T) {
	runAuditLab(t, false, 3, func(l *auditLab) {
		var log logs
		c, d := l.open(log.use), l.dbs[0]
		time.Sleep(time.Second) // for the first pass
		ensure := func(anchorErr error) error {
			l.locked(func() { d.tables.AreAbsent, d.tables.AnchorErr = true, anchorErr })
			return c.databases.ensureReceiptTables(l.ctx, 1)
		}
		l.NoError(ensure(audit.ErrNoAnchor))
		l.locked(func() { l.NotZero(d.tables.Anchor.At) })
		l.ErrorIs(ensure(fmt.Errorf("%w: no grant", audit.ErrDenied)), audit.ErrDenied)
		l.NotContains(log.String(), "cannot check the tables")

		l.crashFirst(time.Hour)
		l.NoError(ensure(nil), "an unavailable database does not keep the service from starting")
		l.Contains(log.String(), "cannot check the tables")
		_, err := l.open().Audit(l.ctx)
		l.ErrorContains(err, "database 1")
	})
}

func TestLateDatabaseGetsTablesBeforeItsFirstReceipt(t *testing.T) {
	runAuditLab(t, false, 2, func(l *auditLab) {
		d := l.dbs[0]
		l.crashFirst(time.Minute)
		c := l.open()
		l.locked(func() { d.tables.AreAbsent, d.tables.AnchorErr = true, audit.ErrNoAnchor })
		l.False(c.databases.isUp(1))
		for !c.databases.isUp(1) {
			l.True(sleep(l.ctx, 10*time.Millisecond), "the database is never admitted")
		}
		var anchor audit.Anchor
		l.locked(func() { anchor = d.tables.Anchor })
		l.NotZero(anchor.At)
	})
}

// The manual promises the alarm within 20 seconds, and R9 a modest load.
func TestPausesBetweenAudits(t *testing.T) {
	runAuditLab(t, false, 2, func(l *auditLab) {
		c, passes := l.open(), map[time.Time]bool{}
		for range 120 {
			time.Sleep(time.Second)
			last := c.DatabaseStats()[0].LastAudit
			passes[last] = true
			l.Less(time.Since(last)+c.config.auditInterval(), 21*time.Second)
		}
		l.Less(len(passes), 30)
	})
}

// A branch may take Config.AnswerTime to prepare, so the final cursor must trail by more (R6).
func TestFinalCursorAllowsForLongAnswerTime(t *testing.T) {
	runAuditLab(t, false, 2, func(l *auditLab) {
		c := l.open(func(c *Config) { c.hour, c.AnswerTime = time.Minute, 2*time.Minute })
		l.NoError(l.write(c).Commit(l.ctx))
		time.Sleep(2 * time.Minute)
		l.locked(func() {
			l.NotEmpty(l.dbs[0].tables.Receipts)
			for cursor := range l.dbs[0].tables.Cursors {
				l.NotEqual(audit.Final, cursor.Kind)
			}
		})
	})
}
