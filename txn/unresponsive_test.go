package txn

import (
	"context"
	"io"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/cut"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestCallerCannotKeepSilentRecoveryConnection, however far away its deadline is.
func TestCallerCannotKeepSilentRecoveryConnection(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client, ctx := l.open(), within(t, time.Hour)
		l.db(2).on("AddRange", onCall(1, hangs))
		tx, err := client.Begin(ctx, l.all...)
		require.NoError(t, err)
		id := tx.ID()
		require.NoError(t, tx.Commit(ctx))
		l.requireOneTimeout()

		l.sleep(time.Second)
		l.reset()
		l.db(2).on("Decision", onCall(1, hangs))
		require.NoError(t, client.Outcome(ctx, id))
		l.requireOneTimeout()
	})
}

// TestOpenWithShortDeadlineSkipsSilentDatabase: the deadline comes before Config.AnswerTime.
func TestOpenWithShortDeadlineSkipsSilentDatabase(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).on("Check", onCall(1, hangs))
		require.NoError(t, l.openWithin(3*time.Second))
		require.ErrorIs(t, l.client.DatabaseStats()[0].Err, context.DeadlineExceeded)
		l.sleep(2 * time.Second)
		require.NoError(t, l.client.DatabaseStats()[0].Err)
	})
}

// TestDistantDatabaseIsAdmittedAfterOpen: its checks together take longer than a recovery scan may.
func TestDistantDatabaseIsAdmittedAfterOpen(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).fail("Check", io.ErrUnexpectedEOF)
		client := l.open()
		for _, request := range []string{"Check", "CheckRecovery"} {
			l.db(1).on(request, func(ctx context.Context) error {
				sleep(ctx, client.config.AnswerTime*2/3)
				return ctx.Err()
			})
		}
		l.sleep(time.Minute)
		require.NoError(t, client.Do(limited(t), l.all, func(*Tx) error { return nil }))
	})
}

// TestLateAdmissionOutlastsSilentRequest: the time limit of a scan does not cover the admission, so
// each step needs its own.
func TestLateAdmissionOutlastsSilentRequest(t *testing.T) {
	for _, c := range []struct {
		request string
		call    int
	}{{"Check", 1}, {"Register", 1}, {"CheckRecovery", 1}, {"Register", 2}} {
		runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			l.db(1).fail("Check", io.ErrUnexpectedEOF)
			client := l.open()
			l.db(1).fail("Check", nil)
			l.db(1).on(c.request, onCall(c.call, hangs))
			l.sleep(time.Minute)
			require.NoError(t, client.Do(limited(t), l.all, func(*Tx) error { return nil }), c)
		})
	}
}

func TestBeginNamesLatestReasonWhyDatabaseIsNotAdmitted(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).fail("Check", io.ErrUnexpectedEOF)
		client := l.open()
		l.db(1).fail("Check", errGaveUp)
		l.sleep(time.Minute)
		_, err := client.Begin(limited(t), l.all...)
		require.ErrorIs(t, err, errGaveUp)
	})
}

// TestOpenSkipsDatabaseThatCompletesNoWrite, as PostgreSQL without its synchronous standby.
func TestOpenSkipsDatabaseThatCompletesNoWrite(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).on("AddRange", hangs)
		require.NoError(t, l.openWithin(time.Minute))
		l.requireOneTimeout()
		require.NoError(t, l.client.Do(limited(t), l.all[1:], func(*Tx) error { return nil }))

		l.db(1).on("AddRange", func(context.Context) error { return nil })
		require.NoError(t, l.client.Do(limited(t), l.all[:1], func(*Tx) error { return nil }))
	})
}

// TestOpenWithShortDeadlineSkipsStalledWrite: the deadline comes before Config.AnswerTime.
func TestOpenWithShortDeadlineSkipsStalledWrite(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).on("AddRange", hangs)
		require.NoError(t, l.openWithin(3*time.Second))
		require.NoError(t, l.client.Do(limited(t), l.all[1:], func(*Tx) error { return nil }))
	})
}

// TestOpenSkipsWriteThatDriverTimesOut, as with readTimeout during a backup of MariaDB.
func TestOpenSkipsWriteThatDriverTimesOut(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.db(1).fail("AddRange", io.ErrUnexpectedEOF)
		require.NoError(t, l.tryOpen())
		require.NoError(t, l.client.Do(limited(t), l.all[1:], func(*Tx) error { return nil }))
	})
}

// TestOpenWaitsOnceForAllShardsOfSilentServer, or of one without its synchronous standby.
func TestOpenWaitsOnceForAllShardsOfSilentServer(t *testing.T) {
	for _, request := range []string{"Check", "AddRange"} {
		runScriptLab(t, withDatabases(1, 2, 3, 4), func(t *testing.T, l *scriptLab) {
			for num := range 3 {
				l.db(num+1).on(request, hangs)
			}
			require.NoError(t, l.openWithin(time.Minute))
			l.requireOneTimeout()
			require.NoError(t, l.client.Do(limited(t), l.all[3:], func(*Tx) error { return nil }))
		})
	}
}

// TestWriteOfIDRangeOutlastsCallersDeadline: in the queue that an outage leaves, no caller has
// enough time for the write.
func TestWriteOfIDRangeOutlastsCallersDeadline(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(2).on("AddRange", func(ctx context.Context) error {
			sleep(ctx, 250*time.Millisecond)
			return ctx.Err()
		})
		do := func() error {
			return client.Do(within(t, 100*time.Millisecond), l.all, func(*Tx) error { return nil })
		}
		for range 2 {
			err := do()
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.ErrorContains(t, err, "database 2")
		}
		require.NoError(t, do())
	})
}

// TestEachRowOfIDRangeGetsAnswerTime: with distant standbys the marker row and the range together
// take longer.
func TestEachRowOfIDRangeGetsAnswerTime(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		client := l.open()
		for _, num := range []int{1, 2} {
			l.db(num).on("AddRange", func(ctx context.Context) error {
				sleep(ctx, client.config.AnswerTime*2/3)
				return ctx.Err()
			})
		}
		l.reset()
		require.NoError(t, client.Do(within(t, time.Minute), l.all, func(*Tx) error { return nil }))
		require.Equal(t, 1, l.db(2).count("AddRange"), "an interrupted write may leave its row")
	})
}

func TestOpenOutlastsSilentCatalogRequest(t *testing.T) {
	for call := range 4 {
		runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			l.db(1).on("Register", onCall(call+1, hangs))
			require.NoError(t, l.tryOpen())
			l.requireOneTimeout()
			l.sleep(2 * time.Second)
			require.NoError(t, l.begin().Commit(limited(t)))
		})
	}
}

// undiagnosable is a branch whose connection goes silent when it is asked for its failure.
type undiagnosable struct{ *scriptBranch }

func (undiagnosable) Failure(ctx context.Context) error { return hangs(ctx) }

func TestSilentDatabaseDoesNotBlockRollbackOfOthers(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		require.ErrorIs(t, l.open().Do(within(t, time.Hour), l.all, func(tx *Tx) error {
			tx.branches[1].Branch = undiagnosable{branchOf(tx, 1)}
			return errScript
		}), errScript)
		l.requireOneTimeout()
		require.Zero(t, l.db(2).activeBranches())
	})
}

func TestQueryForWritesTimesOut(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(1).on("ask", hangs)
		l.db(1).fail("prepare", rm.RolledBack(errScript))
		tx := l.begin()
		useBranches(tx, "rw")
		require.ErrorIs(t, tx.Commit(within(t, time.Hour)), ErrAborted)
		l.requireOneTimeout()
	})
}

// idleDB is a database with snapshots, whose connection goes silent after the cut.
type idleDB struct{ *scriptDB }

func (d idleDB) manager() rm.Manager { return d }

func (idleDB) TakeTurn(context.Context, cut.Attempt) (cut.Gate, error) { return idleCut{}, nil }

func (idleDB) BeginSnapshot(context.Context, cut.Attempt) (cut.Snapshot, error) {
	return idleCut{}, nil
}

// idleCut is a cut.Gate and a cut.Snapshot of an empty database.
type idleCut struct{ cut.Gate }

func (idleCut) Markers(context.Context, core.Set) ([]cut.Marker, error) { return nil, nil }
func (idleCut) Prepared(context.Context) ([]string, error)              { return nil, nil }
func (idleCut) Lock(context.Context) error                              { return nil }
func (idleCut) Take(context.Context) error                              { return nil }
func (idleCut) Unlock(context.Context) error                            { return nil }
func (idleCut) Barrier(context.Context) error                           { return nil }
func (idleCut) Branch() rm.Branch                                       { return nil }
func (idleCut) Check(ctx context.Context) error                         { return hangs(ctx) }
func (idleCut) Release(context.Context)                                 {}

func TestLastCheckOfViewTimesOut(t *testing.T) {
	runScriptLab(t, withDatabases(1), func(t *testing.T, l *scriptLab) {
		l.all[0] = idleDB{l.db(1)}
		err := l.open().View(within(t, time.Hour), l.all, func(*Tx) error { return nil })
		require.ErrorContains(t, err, "the results of View are invalid")
		l.requireOneTimeout()
	})
}

// requireOneTimeout checks that exactly one request has timed out since reset.
func (l *scriptLab) requireOneTimeout() {
	l.t.Helper()
	require.Equal(l.t, 1, int(l.elapsed()/l.client.config.AnswerTime))
}
