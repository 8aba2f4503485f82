package txn

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

func TestOnlyCallThatTimedOutIsRepeated(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		silent int           // calls that get no response
		took   time.Duration // by the next one
		err    error         // of the next one
		calls  int
		want   error
	}{
		"success":              {calls: 1},
		"late success":         {took: 2 * time.Second, calls: 1},
		"failure":              {err: errStoreDown, calls: 1, want: errStoreDown},
		"success after expiry": {silent: 2, calls: 3},
		"the caller gives up":  {silent: 9, calls: 4, want: context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, calls := within(t, 3500*time.Millisecond), 0
			fixed := timeouts{config: &Config{AnswerTime: time.Second, isAnswerTimeSet: true}}
			err := fixed.retry(ctx, 1, opRegister, func(ctx context.Context) error {
				calls++
				require.LessOrEqual(t, calls, c.calls, name)
				if calls <= c.silent {
					<-ctx.Done()
					return ctx.Err()
				}
				time.Sleep(c.took)
				return c.err
			})
			require.ErrorIs(t, err, c.want, name)
			require.Equal(t, c.calls, calls, name)
		})
	}
}

// slowDown delays each write of a database.
func (d *scriptDB) slowDown(by time.Duration) {
	for _, request := range []string{
		"prepare", "decide", "commit prepared", "rollback prepared", "Resolve", "Decision", "AddRange",
		"Barrier",
	} {
		d.on(request, needs(by))
	}
}

// commitNow commits a transaction over all databases, in last-resource mode.
func (l *scriptLab) commitNow() error { return l.begin().Commit(within(l.t, time.Hour)) }

func TestOnlyDefaultTimeoutsGrow(t *testing.T) {
	type setting struct {
		grace, answer time.Duration
		want          string
	}
	runScriptCases(t, withDatabases(1, 2), map[string]setting{
		"defaults":   {},
		"Grace":      {grace: 3 * time.Second, want: "3s (Config.Grace)"},
		"AnswerTime": {answer: 5 * time.Second, want: "5s (Config.AnswerTime)"},
	}, func(t *testing.T, l *scriptLab, s setting) {
		l.open(func(c *Config) { c.Grace, c.AnswerTime = s.grace, s.answer })
		l.db(1).on("prepare", needs(6*time.Second))
		err := l.commitNow()
		require.ErrorContains(t, err, "database 1: prepare timed out after 3s (Config.Grace)")
		require.NotErrorIs(t, err, context.DeadlineExceeded, "the caller has time left")
		for range 5 {
			if s.want == "" {
				require.NoError(t, l.commitNow())
			} else {
				require.ErrorContains(t, l.commitNow(), "database 1: prepare timed out after "+s.want)
			}
		}
	})
}

func TestDoRetriesAbortByTimeout(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		c := l.open(func(c *Config) { c.MaxAttempts = 3 })
		do := func() (attempts int, err error) {
			err = c.Do(within(t, time.Hour), c.config.Databases, func(tx *Tx) error {
				attempts++
				tx.ID() // so that it prepares
				return nil
			})
			return attempts, err
		}
		l.db(1).on("prepare", needs(7*time.Second))
		attempts, err := do()
		require.NoError(t, err)
		require.Equal(t, 2, attempts)

		l.db(1).on("prepare", hangs)
		_, err = do()
		require.Regexp(t, "aborted: database 1: prepare timed out.*gave up after attempt 3", err)
	})
	require.True(t, isRetryable(aborted(rm.ErrFenced)))
	require.False(t, isRetryable(&timeoutError{}), "it is no abort")
	require.False(t, isRetryable(aborted(errQueriedEarly)))
}

// TestScheduleOfTimeouts pins the limits of the manual. That of a minute is also T7.
func TestScheduleOfTimeouts(t *testing.T) {
	for read, want := range map[time.Duration][]float64{
		time.Millisecond: {5, 15, 15, 15}, 2 * time.Second: {5, 15, 15, 15},
		14 * time.Second: {5, 42, 42},
	} {
		synctest.Test(t, func(t *testing.T) {
			all := timeouts{config: &Config{Grace: baseGrace, AnswerTime: baseAnswerTime}}
			for _, seconds := range want {
				begun := time.Now()
				ctx, end := all.start(t.Context(), 1, opResolve)
				require.Regexp(t, `^phase two timed out after \w+ \(Config.AnswerTime\)`, end(hangs(ctx)))
				require.InDelta(t, seconds, time.Since(begun).Seconds(), 0)
				_, end = all.start(t.Context(), 1, opScan)
				time.Sleep(read)
				require.NoError(t, end(nil))
			}
			require.Equal(t, baseGrace, all.grace(core.SetOf(1, 2)), "no write has completed")
			require.False(t, all.isSlow(2))
			all.latencies[2].noteSuccess(30*time.Second, true)
			require.Equal(t, time.Minute, all.answerTime(core.SetOf(2)))
		})
	}
}

// TestWaitBehindDeadConnectionIsNoLatency: the reports after a failover rely on short timeouts.
func TestWaitBehindDeadConnectionIsNoLatency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l latency
		l.noteTimeout(maxSilentTimeout)
		l.noteSuccess(maxSilentTimeout-time.Second, true)
		require.Zero(t, l.writeAllowance())
		require.Less(t, 3*l.allowance(), postgres.UnseenDelay)
	})
}

func TestTimeoutsFollowIdleDatabase(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		timeouts := &l.open().databases.timeouts
		l.db(1).slowDown(6 * time.Second)
		require.NoError(t, l.commitNow(), "the write of the ID range has shown the latency")
		l.sleep(10 * time.Minute)
		require.Greater(t, timeouts.grace(core.SetOf(1)), 6*time.Second)
		require.Zero(t, l.db(2).count("Barrier"), "a fast database is not probed")

		l.db(1).slowDown(0)
		l.sleep(time.Minute)
		l.reset()
		l.db(1).on("prepare", hangs)
		require.ErrorIs(t, l.commitNow(), ErrAborted)
		require.LessOrEqual(t, l.elapsed(), scriptGrace+scriptRetry)
	})
}

func TestFastBranchWaitsForSlowParticipant(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.open()
		l.db(2).slowDown(10 * time.Second)
		tx := l.begin()
		id := tx.ID()
		query := l.start(func(ctx context.Context) error { return l.client.Outcome(ctx, id) })
		require.NoError(t, tx.Commit(limited(t)))
		require.NoError(t, query.result())
		require.Greater(t, branchOf(tx, 1).idleLimit, 10*time.Second)
		tx = l.begin(1, 3)
		require.NoError(t, tx.Commit(limited(t)))
		require.Equal(t, 8*time.Second, branchOf(tx, 1).idleLimit)
	})
}

func TestLongPrepareEndsWithQuorum(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open().databases.timeouts.latencies[1].noteSuccess(maxTimeout, true)
		l.db(1).on("prepare", hangs)
		l.commit(1)
		l.sleep(5 * scriptGrace)
		require.Equal(t, 1, l.db(1).activeBranches())
		l.server(1).restart(errConnRefused)
		l.server(2).restart(errConnRefused)
		l.sleep(prepareLease + scriptGrace)
		require.Zero(t, l.db(1).activeBranches())
	})
}

func TestOpenTellsSlowDatabasesFromDeadOnes(t *testing.T) {
	runInBothModes(t, func(t *testing.T, l *scriptLab) {
		for _, db := range l.dbs {
			db.on("Check", hangs)
		}
		require.ErrorContains(t, l.openWithin(time.Hour), "database 2: check timed out after 15s (Config")
		require.Equal(t, 20*time.Second, l.elapsed())
		for _, db := range l.dbs {
			db.on("Check", needs(8*time.Second))
		}
		require.Error(t, l.tryOpen(func(c *Config) { c.AnswerTime = 5 * time.Second }))
		require.Zero(t, l.open().Stats().RecoveryErrors)
	})
}

func TestSlowScanGetsAnswerTime(t *testing.T) {
	cases := map[string]time.Duration{"default": 0, "set": time.Minute}
	runScriptCases(t, withDatabases(1, 2), cases, func(t *testing.T, l *scriptLab, d time.Duration) {
		l.open(func(c *Config) { c.AnswerTime = d })
		l.db(1).on("Recover", needs(10*time.Second+d/4))
		l.orphan(1, core.Committed)
		l.sleep(time.Minute)
		require.Empty(t, l.db(1).prepared())
		require.Contains(t, l.log.String(), `database=1 err="recovery scan timed out after 4s (Config.`)
	})
}

func TestOpenWaitsForSilentDatabaseOnlyOnSlowLink(t *testing.T) {
	runInBothModes(t, func(t *testing.T, l *scriptLab) {
		l.db(1).on("Check", needs(8*time.Second))
		for other, isUp := range map[time.Duration]bool{0: false, 4 * time.Second: true} {
			l.db(2).on("Check", needs(other))
			require.NoError(t, l.openWithin(time.Minute))
			require.Equal(t, isUp, l.client.databases.isUp(1))
		}
	})
}

func TestUnknownOutcomeNamesTimeout(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open()
		tx := l.begin()
		l.db(2).slowDown(time.Hour)
		err := tx.Commit(within(t, 10*time.Second))
		require.ErrorAs(t, err, new(*UnknownError))
		require.ErrorContains(t, err, "database 2: decision timed out after 5s (Config.AnswerTime)")
		l.db(2).slowDown(0)
	})
}
