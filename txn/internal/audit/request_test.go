package audit_test

import (
	"slices"
	"testing"
	"time"

	"paxoscommit/core"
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

func TestRequestReportsEachPage(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(3 * pageSize)
		total := 0
		l.NoError(l.Complete(audit.WithRequest(l.ctx, &audit.Request{OnPage: func(n int) {
			l.LessOrEqual(n, pageSize)
			total += n
		}})))
		l.GreaterOrEqual(total, 2*3*pageSize, "in both directions")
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
		l.Equal(l.b.Receipts[0].At, r.Oldest)
		l.Equal(l.a.Receipts[2].At, r.Newest)
		l.after(retention)
		r, err = l.rescan(0)
		l.NoError(err)
		l.Equal(&audit.Request{Uncovered: core.SetOf(1, 2)}, r)
	})
}

func TestCoverageOmitsSkippedReceipts(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(2)
		l.after(finalLag)
		for _, since := range []time.Duration{0, time.Minute, retention} {
			hasSkipped := since < finalLag
			r, err := l.rescan(since)
			l.NoError(err)
			l.Equal(hasSkipped, r.Covered[0].HasSkipped)
			l.Equal(hasSkipped, r.Covered[0].From >= l.a.Receipts[1].At)
		}
	})
}

// The service that writes to a and b gets Config.Receipts later than the other.
func TestEachGroupHasItsOwnCoverage(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commitIn(l.useAll()[1:])
		r, err := l.rescan(0)
		l.NoError(err)
		l.Equal(core.SetOf(1), r.Uncovered)
		l.commit(1)
		r, err = l.rescan(0)
		l.NoError(err)
		l.Equal([]audit.Coverage{
			{Writers: core.SetOf(1, 2), From: l.b.Receipts[1].At},
			{Writers: core.SetOf(2, 3), From: l.b.Receipts[0].At},
		}, r.Covered)
		l.Equal(l.b.Receipts[1].At, r.Oldest)
	})
}

func TestRequestCountsWithdrawnRows(t *testing.T) {
	runLab(t, func(l *lab) {
		backup := l.b.Tables
		ids := l.commit(pageSize+1, l.a)
		l.complete()
		l.b.restore(backup)
		for _, want := range []int{len(ids), 0} {
			r, err := l.rescan(0)
			l.NoError(err)
			l.Equal(want, r.Withdrawn)
		}
	})
}
