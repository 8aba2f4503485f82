package audit_test

import (
	"slices"
	"testing"
	"time"

	"paxoscommit/txn/internal/audit"
)

func (l *lab) rescan(since time.Duration) (*audit.Request, error) {
	r := &audit.Request{Since: since}
	return r, l.Complete(audit.WithRequest(l.ctx, r))
}

func TestRescanFindsLossInMiddleOfHistory(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(1)
		l.after(retention)
		ids := l.commit(3 * pageSize)
		l.after(2 * finalLag)
		l.a.Receipts = slices.Delete(l.a.Receipts, 3, 4)
		young := l.commit(1, l.b)
		_, err := l.rescan(time.Microsecond)
		l.NoError(err)
		l.lists(l.a)
		l.lists(l.b, young...)
		_, err = l.rescan(3 * finalLag)
		l.NoError(err)
		l.lists(l.a, ids[3])
	})
}

func TestRescanTakesNoExpiredReceiptForLoss(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(3)
		l.after(finalLag)
		l.a.skew += 2 * retention
		l.after(finalLag)
		l.Empty(l.a.Receipts)
		_, err := l.rescan(retention)
		l.ErrorContains(err, "database 1: it lacks receipts that may have expired")
		l.lists(l.a)
	})
}

func TestRequestReportsPeriodOfReceipts(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(3)
		r, err := l.rescan(0)
		l.NoError(err)
		l.Equal(&audit.Request{Oldest: l.b.Receipts[0].At, Newest: l.a.Receipts[2].At}, r)
		l.after(retention)
		r, err = l.rescan(0)
		l.NoError(err)
		l.Zero(*r)
	})
}
