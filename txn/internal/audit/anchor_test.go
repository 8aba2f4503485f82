package audit_test

import (
	"errors"
	"testing"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/audit/audittest"
)

var errEmptied = errors.New("the table was emptied")

func (d *database) empty() { d.Receipts, d.AnchorErr = nil, errEmptied }

// giveUpReceipts is the operator's way out.
func (d *database) giveUpReceipts() {
	d.Anchor, d.AnchorErr = audit.Anchor{WasEmptied: true}, audit.ErrNoAnchor
}

func TestTableThatIsEmptiedDuringPassChangesNoRow(t *testing.T) {
	atEachRequest(t, func(l *lab, interrupt func(pass, event func())) {
		ids := l.commit(1, l.a)
		l.complete()
		l.commit(1)
		interrupt(func() { _ = l.Complete(l.ctx) }, l.b.empty)
		l.ErrorIs(l.Complete(l.ctx), errEmptied)
		l.lists(l.a, ids...)
		l.lists(l.b)
	})
}

func TestAuditResumesAfterReceiptsAreGivenUp(t *testing.T) {
	withSkews(t, func(l *lab) {
		earlier := l.commit(1, l.a)
		l.after(finalLag)
		l.commit(pageSize + 1)
		l.b.empty()
		l.b.giveUpReceipts()
		l.complete()
		later := l.commit(1, l.b)
		l.b.skew += time.Minute
		for _, age := range []time.Duration{finalLag, retention} {
			l.after(age)
			r, err := l.rescan(2 * retention)
			l.NoError(err)
			l.True(r.Oldest == 0 || r.Oldest >= l.b.Anchor.At)
			l.lists(l.a, earlier[0], "unknown")
			l.lists(l.b, later[0], "unknown")
		}
	})
}

func TestBackupFromBeforeReceiptsIsUnknown(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.a.AnchorErr = audit.ErrNoAnchor
		l.advance()
		ids := l.commit(pageSize+1, l.a)
		l.complete()
		l.lists(l.a, ids...)

		l.a.restore(audittest.Tables{AreAbsent: true, AnchorErr: audit.ErrNoAnchor})
		l.complete()
		l.lists(l.a, append(ids, "unknown")...)
		l.lists(l.b)
	})
}

// No receipt and no cursor shows that a and b have ever shared a transaction.
func TestEmptiedPeerIsUnknownAgainAfterRestore(t *testing.T) {
	withSkews(t, func(l *lab) {
		backup := l.a.Tables
		l.commit(1, l.a)
		l.b.empty()
		l.b.giveUpReceipts()
		for range 2 {
			l.complete()
			l.lists(l.a, "unknown")
			l.a.Repaired = []string{l.a.Lost[0].Tx}
			l.after(retention)
			l.Zero(l.Status(1).Lost)
			l.a.restore(backup)
		}
	})
}

func TestGapOfEmptiedPeerStaysRepairedInSuccessor(t *testing.T) {
	runLab(t, func(l *lab) {
		l.b.giveUpReceipts()
		l.complete()
		l.a.Repaired = []string{l.a.Lost[0].Tx}
		successor := l.a.entry()
		successor.IDs = []string{"new", "id1"}
		l.Auditor = l.newAuditor(retention, successor, l.b.entry())
		l.complete()
		l.lists(l.a, "unknown")
	})
}

func TestDatabaseThatJoinsAfterEmptyingHasNoGap(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.b.giveUpReceipts()
		l.complete()
		time.Sleep(retention)
		l.c.AnchorErr = audit.ErrNoAnchor
		l.commitIn(l.useAll())
		l.complete()
		l.lists(l.a, "unknown") // and none for the new group
		l.lists(l.c)
	})
}

func TestMissingTablesAreReportedIfNoReceiptNamesDatabase(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commitIn(l.useAll()[1:])
		l.a.restore(audittest.Tables{AreAbsent: true, AnchorErr: audit.ErrNoAnchor})
		operator := l.newAuditor(0, l.a.entry(), l.b.entry(), l.c.entry())
		l.ErrorContains(operator.Complete(l.ctx), "database 1: it had no tables for receipts")
		l.lists(l.a) // its services may just lack the option
		r, err := l.rescan(retention)
		l.NoError(err)
		l.True(r.Uncovered.Has(1))
		l.Zero(r.Newest)
	})
}
