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
