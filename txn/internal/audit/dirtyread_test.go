package audit_test

import (
	"testing"
	"time"
)

// R6, at each position in a page.
func TestFinalCursorWaitsForHiddenBranch(t *testing.T) {
	for earlier := range 2*pageSize + 1 {
		runLab(t, func(l *lab) {
			l.a.hasDirtyReads = true
			l.commit(earlier)
			id := l.prepare(l.a, l.b)
			commit := l.a.hide(id)
			l.b.resolve(id, false)
			l.commit(pageSize)
			l.failing = "DirtyPage"
			l.after(retention)
			l.ErrorIs(l.Status(2).Err, errBroken)
			l.failing = ""
			l.advance()
			l.ErrorContains(l.Status(2).Err, id+" is still uncommitted")
			commit()
			l.NoError(l.Complete(l.ctx))
			l.lists(l.b, id)
		})
	}
}

func TestFinalCursorIgnoresProbesAndYoungBranches(t *testing.T) {
	runLab(t, func(l *lab) {
		l.a.hasDirtyReads = true
		l.a.hide(l.prepare(l.a, l.b))
		l.a.open[0].At = 0 // a probe of another client
		l.commit(1)
		time.Sleep(retention)
		l.a.hide(l.prepare(l.a, l.b))
		clear(l.b.prepared)
		l.after(0)
		l.NoError(l.Status(2).Err)
		l.Empty(l.a.Receipts)
	})
}

func TestEarlyCursorPassesUncommittedReceipt(t *testing.T) {
	runLab(t, func(l *lab) {
		l.a.hasDirtyReads = true
		l.prepare(l.a, l.b)
		lost := l.commit(1, l.b)
		l.after(earlyLag)
		l.lists(l.b, lost...)
	})
}

func TestExpiringReceiptIsNotUncommitted(t *testing.T) {
	atEachRequest(t, func(l *lab, interrupt func(pass, event func())) {
		l.a.hasDirtyReads, l.b.hasDirtyReads = true, true
		l.commit(3)
		time.Sleep(retention / 2)
		l.commit(2)
		time.Sleep(retention/2 + time.Minute)
		interrupt(func() { l.NoError(l.Complete(l.ctx)) }, l.advanceOther)
	})
}
