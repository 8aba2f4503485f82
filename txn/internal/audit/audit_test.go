package audit_test

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/audit/audittest"

	"github.com/stretchr/testify/require"
)

func TestGroupFormatIsStable(t *testing.T) {
	g := audit.Group("shop").With(1, "a", "").With(12, "b", "k3")
	require.EqualValues(t, "shop 1=e8b7be43 12=71beeff9k3", g)
	require.Equal(t, core.SetOf(1, 12), g.Writers())
	require.True(t, g.Has(1, "a", "") && g.Has(12, "b", "k3"))
	require.False(t, g.Has(1, "b", "") || g.Has(12, "b", "") || g.Has(2, "b", "k3"))
}

func TestLossIsListedOnceAndStaysRepaired(t *testing.T) {
	runLab(t, func(l *lab) {
		l.Auditor = l.newAuditor(retention, l.a.entry(), l.b.entry(), l.c.entry())
		l.Error(l.Status(1).Err, "before the first pass")
		id := l.commitIn([]*database{l.a, l.b, l.c}, l.a)
		l.after(earlyLag)
		l.Equal([]audit.Loss{{Receipt: l.b.Receipts[0], CommittedIn: 2}}, l.a.Lost)
		l.Equal(1, l.Status(1).Lost)
		l.a.Repaired = []string{id}
		l.after(retention)
		l.lists(l.a, id)
		l.Zero(l.Status(1).Lost)
		l.NoError(l.Status(1).Err)
		l.Empty(l.b.Receipts)
	})
}

func TestPageMayEndAmongEqualTimes(t *testing.T) {
	for n := range 2*pageSize + 2 {
		runLab(t, func(l *lab) {
			var ids []string
			for range n {
				ids = append(ids, l.commitIn([]*database{l.a, l.b}, l.a))
			}
			l.after(retention)
			l.lists(l.a, ids...)
			l.Empty(l.b.Receipts)
		})
	}
}

func TestRequestsAreProportionalToNewReceipts(t *testing.T) {
	cost := func(old, pages int) (requests int) {
		runLab(t, func(l *lab) {
			l.commit(old)
			l.after(finalLag)
			l.commit(pages * pageSize)
			l.requests = 0
			l.after(finalLag)
			requests = l.requests
		})
		return requests
	}
	require.Equal(t, cost(1, 0), cost(101, 0))
	require.Equal(t, cost(1, 3), cost(101, 3))
	require.Equal(t, 10*(cost(1, 2)-cost(1, 1)), cost(1, 11)-cost(1, 1))
	require.LessOrEqual(t, cost(1, 0), 16, "an idle pass only surveys")
}

func TestAlarmPrecedesEndOfPass(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(1)
		l.commit(1, l.a)
		lost := 0
		l.before(l.a, "Page", func() { lost = l.Status(1).Lost })
		l.after(earlyLag)
		l.Equal(1, lost)
	})
}

// R4: the branch is hidden from the list of prepared ones, as after MariaDB's false XA COMMIT.
func TestLockedReceiptIsNotLost(t *testing.T) {
	runLab(t, func(l *lab) {
		id := l.prepare(l.a, l.b)
		l.b.resolve(id, true)
		commit := l.a.hide(id)
		l.after(retention)
		l.lists(l.a)
		l.ErrorContains(l.Status(1).Err, id)
		l.before(l.a, "Probe", commit)
		l.NoError(l.Complete(l.ctx))
		l.lists(l.a)
	})
}

// R6.
func TestInDoubtBranchStopsOnlyFinalCursorOfItsWriters(t *testing.T) {
	runLab(t, func(l *lab) {
		l.Auditor = l.newAuditor(retention, l.a.entry(), l.b.entry(), l.c.entry())
		id := l.prepare(l.a, l.b)
		l.b.resolve(id, true)
		lost := l.commit(1, l.a)
		l.commitIn([]*database{l.a, l.c})
		l.after(retention)
		l.lists(l.a, lost...)
		l.ErrorContains(l.Status(1).Err, id+" is in doubt")
		l.Empty(l.c.Receipts)
		l.a.resolve(id, false)
		l.advance()
		l.lists(l.a, id, lost[0])
	})
}

// R6.
func TestFinalCursorFindsLateCommit(t *testing.T) {
	runLab(t, func(l *lab) {
		id := l.prepare(l.a, l.b)
		commit := l.b.hide(id)
		l.a.resolve(id, false)
		l.commit(1)
		l.after(finalLag / 2)
		commit()
		l.after(finalLag / 2)
		l.lists(l.a, id)
	})
}

// R6.
func TestFinalCursorWaitsForPreparedReceipt(t *testing.T) {
	runLab(t, func(l *lab) {
		id := l.prepare(l.a, l.b)
		l.b.resolve(id, false)
		l.ErrorContains(l.Complete(l.ctx), "in doubt")
		l.commit(1)
		l.after(retention)
		l.a.resolve(id, true)
		l.advance()
		l.lists(l.b, id)
	})
}

// R6. b has lost the decision, so recovery rolls back in a. A synchronous failover undoes that, and
// then the owner, which knows the outcome, commits.
func TestFinalCursorWaitsForUnreplicatedRollback(t *testing.T) {
	runLab(t, func(l *lab) {
		id := l.prepare(l.a, l.b)
		l.b.resolve(id, false)
		l.commit(1)
		branch := l.a.prepared[id]
		l.a.resolve(id, false)
		l.a.lockedBy = &conn{} // an update that waits for the standby
		l.after(finalLag)
		l.a.restore(l.a.Tables)
		l.a.Insert(branch)
		l.NoError(l.Complete(l.ctx))
		l.lists(l.b, id)
	})
}

// R6: a barrier from before the rollback would prove nothing.
func TestFinalCursorWaitsForRollbackDuringPass(t *testing.T) {
	runLab(t, func(l *lab) {
		id := l.prepare(l.a, l.b)
		l.b.resolve(id, false)
		l.commit(1)
		branch := l.a.prepared[id]
		l.Auditor = l.newAuditor(retention, l.b.entry(), l.a.entry())
		l.after(earlyLag)
		l.before(l.a, "Prepared", func() {
			l.a.resolve(id, false)
			l.a.lockedBy = &conn{}
		})
		l.after(finalLag)
		l.Empty(l.a.prepared)
		l.a.restore(l.a.Tables)
		l.a.Insert(branch)
		l.NoError(l.Complete(l.ctx))
		l.lists(l.b, id)
	})
}

// R6.
func TestFinalCursorWaitsForDelayedDecision(t *testing.T) {
	runLab(t, func(l *lab) {
		id := l.prepare(l.a, l.b)
		commit := l.b.hide(id)
		l.commit(1)
		l.after(retention)
		commit()
		l.a.resolve(id, false)
		l.advance()
		l.lists(l.a, id)
	})
}

func TestCompleteWaitsOnlyForEarlierBranches(t *testing.T) {
	runLab(t, func(l *lab) {
		lost, id := l.commit(2*pageSize+1, l.b), l.prepare(l.a, l.b)
		l.b.resolve(id, false)
		polls := 0
		l.hook = func(d *database, method string) {
			if d == l.a && method == "Prepared" {
				polls++
				if polls == 3 {
					l.a.resolve(id, true)
					l.prepare(l.a, l.c)
				}
			}
		}
		l.NoError(l.Complete(l.ctx))
		l.lists(l.b, append(lost, id)...)
	})
}

// R7.
func TestRestoreBeyondRetentionIsUnknown(t *testing.T) {
	for _, young := range []int{0, 3} {
		runLab(t, func(l *lab) {
			l.commit(3)
			l.after(retention - time.Minute)
			l.Len(l.b.Receipts, 3)
			l.after(time.Minute)
			l.Empty(l.b.Receipts)
			lost := l.commit(young)
			l.a.restore(audittest.Tables{AreAbsent: true})
			l.after(finalLag)
			l.after(retention)
			l.lists(l.a, append(lost, "unknown")...)
			l.lists(l.b)
		})
	}
}

// R7: by the clock of b the receipt has expired, while the final cursor over a has not reached it.
func TestClockThatJumpsAheadCausesNoLoss(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(3)
		l.b.skew += 2 * retention
		l.advance()
		l.after(finalLag)
		l.lists(l.b)
		l.Empty(l.b.Receipts)
	})
}

func TestClockThatGoesBack(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(1)
		l.after(earlyLag)
		l.b.skew -= time.Minute
		id := l.commit(1, l.a)[0]
		l.after(finalLag + time.Minute)
		l.lists(l.a, id)

		l.b.skew -= 2 * finalLag
		l.advance()
		l.ErrorContains(l.Complete(l.ctx), "database 2: its clock has gone back")
		l.after(2 * finalLag)
		l.NoError(l.Status(1).Err)
		l.lists(l.a, id, "unknown")
	})
}

// R8.
func TestReappearedReceiptWithdrawsLoss(t *testing.T) {
	runLab(t, func(l *lab) {
		loading, lost, dump := l.commit(2*pageSize+1), l.commit(1, l.a), l.a.Receipts
		l.a.load(audittest.Tables{})
		l.after(earlyLag)
		l.lists(l.a, append(loading, lost...)...)
		l.a.Insert(dump...)
		l.advance()
		l.lists(l.a, lost...)
		l.Equal(1, l.Status(1).Lost)
	})
}

// R2, R7.
func TestThirdWriter(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*audit.Database)
		err       string
		isHealthy bool // for a pass in the background
	}{
		"retired":   {func(d *audit.Database) { d.Store = nil }, "", true},
		"successor": {func(d *audit.Database) { d.IDs = []string{"new", "id3"} }, "", true},
		"absent":    {func(d *audit.Database) { d.Number = 4 }, "name database 3 as a writer", true},
		"stranger":  {func(d *audit.Database) { d.IDs = []string{"new"} }, "with another ID", false},
		"down":      {func(d *audit.Database) { d.Err = errBroken }, "database 3: the conn", false},
	} {
		t.Run(name, func(t *testing.T) {
			runLab(t, func(l *lab) {
				id, third := l.commitIn([]*database{l.a, l.b, l.c}, l.a, l.c), l.c.entry()
				c.change(&third)
				l.Auditor = l.newAuditor(retention, l.a.entry(), l.b.entry(), third)
				l.after(retention)
				l.lists(l.a, id)
				l.Equal(name == "successor", len(l.c.Lost) > 0)
				l.Equal(c.isHealthy, l.Status(1).Err == nil)
				l.Equal(c.err == "", len(l.b.Receipts) == 0, "collected")
				if err := l.Complete(l.ctx); c.err == "" {
					l.NoError(err)
				} else {
					l.ErrorContains(err, c.err)
				}
			})
		})
	}
}

func TestAuditWithoutRetention(t *testing.T) {
	runLab(t, func(l *lab) {
		l.ErrorContains(l.newAuditor(0).Complete(l.ctx), "at least two")
		l.Auditor, l.a.AreAbsent = l.newAuditor(0, l.a.entry(), l.b.entry()), true
		l.ErrorContains(l.Complete(l.ctx), "no database has receipts")
		l.True(l.a.AreAbsent, "it creates no table in a cluster without receipts")
		lost := l.commit(1, l.a)
		time.Sleep(2 * retention)
		l.NoError(l.Complete(l.ctx))
		l.lists(l.a, lost...)
		l.Len(l.b.Receipts, 1)
	})
}

func TestLockedDatabaseCostsOneTimeout(t *testing.T) {
	runLab(t, func(l *lab) {
		l.advance()
		healthy := l.Status(1).LastPass
		l.commit(1)
		l.a.lockedBy = &conn{}
		l.after(finalLag)
		l.Less(time.Since(healthy), finalLag+6*time.Second)
		l.ErrorIs(l.Status(1).Err, audit.ErrBusy)
		l.Equal(healthy, l.Status(1).LastPass)
		l.ErrorContains(l.Status(2).Err, "database 1", "its final cursor needs a barrier there")
	})
}

func TestLockedDatabaseDoesNotStopEarlyCursorOfPeer(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(1)
		l.a.lockedBy = &conn{}
		l.after(earlyLag)
		l.NoError(l.Status(2).Err)
	})
}

func TestBacklogIsLeftToClientThatIsAhead(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(50 * pageSize)
		l.before(l.a, "Begin", func() {
			l.advanceOther()
			l.requests = 0
		})
		l.after(finalLag)
		l.Less(l.requests, 50)
		l.ErrorContains(l.Status(1).Err, "another client")
	})
}

func TestSlowCollectionYieldsToNextPass(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(3 * pageSize)
		l.before(l.a, "DeleteReceipts", func() { time.Sleep(2 * earlyLag) })
		l.after(retention)
		l.Len(l.a.Receipts, 2*pageSize)
		l.advance()
		l.Empty(l.a.Receipts)
	})
}

func TestCanceledPassIsNeitherCompleteNorFailure(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(1)
		l.advance()
		status := l.Status(1)
		ctx, cancel := context.WithCancel(l.ctx)
		l.before(l.b, "Page", cancel)
		l.ErrorIs(l.Complete(ctx), context.Canceled)
		l.Equal(status, l.Status(1))
	})
}

func TestGroupThatNoClientAuditsIsReported(t *testing.T) {
	runLab(t, func(l *lab) {
		for range 2 { // without a cursor, and with an old one
			l.commitIn([]*database{l.a, l.c})
			l.after(finalLag)
			l.NoError(l.Status(1).Err)
			l.after(finalLag)
			l.ErrorContains(l.Status(1).Err, "database 3")
			l.newAuditor(retention, l.a.entry(), l.c.entry()).Advance(l.ctx)
			l.advance()
			l.NoError(l.Status(1).Err)
		}
	})
}

func TestAuditOfOneDatabaseIsIncomplete(t *testing.T) {
	runLab(t, func(l *lab) {
		l.commit(1, l.a)
		l.ErrorContains(l.newAuditor(retention, l.a.entry()).Complete(l.ctx), "at least two")
	})
}

func TestFrequentPassesRarelyWrite(t *testing.T) {
	runLab(t, func(l *lab) {
		writes := 0
		l.hook = func(d *database, method string) {
			if d == l.a && method == "Commit" {
				writes++
			}
		}
		for i := range 600 {
			if i%10 == 0 {
				l.commit(1)
			}
			time.Sleep(100 * time.Millisecond)
			l.advanceOther()
		}
		l.Positive(writes)
		l.Less(writes, 40, "of 60 transactions")
	})
}

// The receipts of one transaction have different times, so an idle group's cursor can stay behind.
func TestIdleGroupThatAnotherClientAuditsIsNotReported(t *testing.T) {
	runLab(t, func(l *lab) {
		l.c.skew = -time.Second
		l.commitIn([]*database{l.a, l.c})
		l.after(finalLag)
		l.newAuditor(retention, l.a.entry(), l.c.entry()).Advance(l.ctx)
		l.after(2 * finalLag)
		l.NoError(l.Status(1).Err)
	})
}
