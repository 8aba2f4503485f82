package audit_test

import (
	"slices"
	"testing"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/audit/audittest"
)

func (l *lab) complete() { l.NoError(l.Complete(l.ctx)) }

func (l *lab) useAll() []*database {
	l.Auditor = l.newAuditor(retention, l.a.entry(), l.b.entry(), l.c.entry())
	return []*database{l.a, l.b, l.c}
}

// withSkews runs a test with the clock of b far behind, and far ahead.
func withSkews(t *testing.T, test func(*lab)) {
	t.Helper()
	for _, skew := range []time.Duration{-24 * time.Hour, 24 * time.Hour} {
		runLab(t, func(l *lab) {
			l.b.skew = skew
			test(l)
		})
	}
}

func TestSecondFailoverWithdrawsRows(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(1)
		l.after(retention) // both have a mark
		stays := l.commit(1, l.a)
		backup := l.b.Tables
		l.commit(2*pageSize+1, l.a)
		l.after(finalLag)
		l.b.restore(backup)
		for range 2 {
			l.complete()
			l.lists(l.a, stays...)
			l.lists(l.b)
			l.Equal(1, l.Status(1).Lost)
			l.commit(1)
			l.after(retention)
		}
	})
}

func TestRowWithoutReceiptsOrCursorsIsWithdrawn(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(1, l.a)
		l.complete()
		l.b.restore(audittest.Tables{})
		l.complete()
		l.lists(l.a)
	})
}

func TestRowOutlivesExpiredReceipt(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(1)
		ids := l.commit(2, l.a)
		l.after(retention)
		l.Empty(l.b.Receipts)
		l.a.Repaired = ids[:1]
		l.complete()
		l.lists(l.a, ids...)
		l.lists(l.b)
	})
}

// Nobody requests an audit until the lost receipt would have expired.
func TestExpiryDoesNotHideStaleRow(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(1, l.a)
		l.after(earlyLag)
		l.b.restore(audittest.Tables{})
		l.commit(1)
		l.after(finalLag)
		stale := l.a.Tables
		l.after(retention)
		l.a.restore(stale) // it even loses the withdrawal
		l.complete()
		l.lists(l.a)
	})
}

// An audit gets the address of an outdated copy of b, which has the same ID.
func TestRowReturnsAfterAuditOfOutdatedCopy(t *testing.T) {
	for _, age := range []time.Duration{finalLag, retention} {
		runLab(t, func(l *lab) {
			l.commit(pageSize+1, l.a)
			l.after(age)
			rows, production := l.a.Lost, l.b.Tables
			l.b.restore(audittest.Tables{})
			l.complete()
			l.b.restore(production)
			l.complete()
			l.ElementsMatch(rows, l.a.Lost)
			l.Empty(l.b.Lost)
		})
	}
}

// The operator has seen "ok", and so has no reason to request another audit.
func TestServicesRestoreAlarmAfterAuditOfOutdatedCopy(t *testing.T) {
	withSkews(t, func(l *lab) {
		l.commit(1)
		l.after(retention)
		outdated := l.b.Tables
		ids := l.commit(pageSize+1, l.a)
		l.after(finalLag)
		production := l.b.Tables
		l.b.restore(outdated)
		l.complete()
		l.after(finalLag)
		l.lists(l.a) // so far it could be a real restore
		l.b.restore(production)
		l.after(finalLag)
		l.lists(l.a, ids...)
		l.Equal(len(ids), l.Status(1).Lost)
	})
}

func TestRowStaysUnlessAllWritersRespond(t *testing.T) {
	for name, change := range map[string]func(*audit.Database){
		"retired":  func(d *audit.Database) { d.Store = nil },
		"absent":   func(d *audit.Database) { d.Number = 4 },
		"stranger": func(d *audit.Database) { d.IDs = []string{"new"} },
		"down":     func(d *audit.Database) { d.Err = errBroken },
	} {
		t.Run(name, func(t *testing.T) {
			runLab(t, func(l *lab) {
				all, third := l.useAll(), l.c.entry()
				namesSecond, namesThird := l.commitIn(all, l.a), l.commitIn(all, l.a, l.b)
				l.complete()
				l.b.Receipts = nil
				change(&third)
				err := l.newAuditor(retention, l.a.entry(), l.b.entry(), third).Complete(l.ctx)
				l.lists(l.a, namesSecond, namesThird)
				if name == "retired" {
					l.lists(l.b, "unknown", namesThird)
				} else {
					l.Error(err)
				}
			})
		})
	}
}

// The audit has seen that b lacks the work, and the rows still have their time from b.
func TestRetirementRevivesNoRow(t *testing.T) {
	for _, isRepaired := range []bool{false, true} {
		runLab(t, func(l *lab) {
			id := l.commitIn(l.useAll(), l.a)
			l.complete()
			if isRepaired {
				l.a.Repaired = []string{id}
			}
			l.b.restore(audittest.Tables{})
			l.c.restore(audittest.Tables{})
			l.complete()
			before := slices.Concat(l.a.Lost, l.c.Lost)
			l.Auditor = l.newAuditor(retention, l.a.entry(), audit.Database{Number: 2}, l.c.entry())
			l.complete()
			l.Equal(before, slices.Concat(l.a.Lost, l.c.Lost))
		})
	}
}

func TestThirdWriterKeepsRowTrue(t *testing.T) {
	withSkews(t, func(l *lab) {
		all := l.useAll()
		l.commitIn(all)
		l.after(retention)
		second, third := l.b.Tables, l.c.Tables
		id := l.commitIn(all, l.a)
		l.complete()
		l.b.restore(second)
		l.complete()
		l.lists(l.a, id)
		l.lists(l.b, id)

		l.b.restore(second) // now no row has a time of c
		l.c.restore(third)
		l.complete()
		l.lists(l.a)
		l.lists(l.b)
	})
}

func TestRowStaysIfReceiptOfThirdWriterMayHaveExpired(t *testing.T) {
	withSkews(t, func(l *lab) {
		id := l.commitIn(l.useAll(), l.a)
		l.after(retention)
		l.b.restore(audittest.Tables{})
		l.complete()
		l.lists(l.a, id)
		l.lists(l.b, "unknown", "unknown") // the period, and the transaction
		l.lists(l.c)
	})
}

func TestRowStaysWhileRestoredBranchIsHidden(t *testing.T) {
	runLab(t, func(l *lab) {
		ids := l.commit(1, l.a)
		l.complete()
		l.b.open, l.b.Receipts = l.b.Receipts, nil
		l.ErrorContains(l.Complete(l.ctx), "database 2: cannot tell whether it has lost")
		l.lists(l.a, ids...)
		l.before(l.b, "Probe", func() { l.b.open, l.b.Receipts = nil, l.b.open })
		l.ErrorContains(l.Complete(l.ctx), "run it again")
		l.complete()
		l.lists(l.a, ids...)
	})
}

func TestRepairWhoseOtherHalfIsLostIsUnknown(t *testing.T) {
	withSkews(t, func(l *lab) {
		ids := l.commit(1, l.a)
		l.complete()
		l.a.Repaired = ids
		l.b.restore(audittest.Tables{})
		for _, unrepaired := range []int{1, 0} {
			l.complete()
			l.lists(l.a, ids...)
			l.lists(l.b, "unknown")
			l.Contains(l.b.Lost[0].Note, ids[0]+" is lost here, and was repaired")
			l.Equal(unrepaired, l.Status(2).Lost)
			l.b.Repaired = []string{l.b.Lost[0].Tx}
		}
		l.a.restore(audittest.Tables{}) // the second repair has lost its other half too
		l.complete()
		l.lists(l.a, "unknown")
	})
}

func TestRepairDuringWithdrawalIsReported(t *testing.T) {
	atEachRequest(t, func(l *lab, interrupt func(pass, event func())) {
		ids := l.commit(1, l.a)
		l.complete()
		l.b.restore(audittest.Tables{})
		interrupt(l.complete, func() {
			if !l.a.Lost[0].IsRepaired {
				l.a.Repaired = ids
			}
		})
		l.complete()
		l.Equal(len(l.a.Repaired), l.Status(2).Lost)
	})
}

// Whatever interrupts the check, the true row stays, and the next audit withdraws the stale one.
func TestInterruptedRecheck(t *testing.T) {
	for _, event := range []func(*lab){
		func(l *lab) { l.a.restarts++ },
		func(l *lab) { l.b.restarts++ },
		func(l *lab) { time.Sleep(2 * retention); l.advanceOther() },
	} {
		atEachRequest(t, func(l *lab, interrupt func(pass, event func())) {
			l.commit(1, l.a)
			l.complete()
			l.b.restore(audittest.Tables{})
			stays := l.commit(1, l.a)
			l.after(finalLag)
			var err error
			interrupt(func() { err = l.Complete(l.ctx) }, func() { event(l) })
			l.True(slices.ContainsFunc(l.a.Lost, func(row audit.Loss) bool { return !row.IsRepaired }))
			if err != nil {
				l.complete()
			}
			l.lists(l.a, stays...)
			l.Len(l.b.Lost, 1, "its tombstone")
		})
	}
}
