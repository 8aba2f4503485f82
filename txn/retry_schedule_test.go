package txn

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"paxoscommit/txn/internal/memstore"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

var (
	errPgDeadlock    = &pgconn.PgError{Code: "40P01"}
	errPgNowait      = &pgconn.PgError{Code: "55P03"}
	errPgLockTimeout = &pgconn.PgError{Code: "55P03", Routine: "ProcessInterrupts"}
	errPgDuplicate   = &pgconn.PgError{Code: "23505"}
)

// withLargestJitter leaves only the large numbers random, which are IDs.
func withLargestJitter(c *Config) {
	c.random = func(n time.Duration) time.Duration {
		if n > time.Hour {
			return rand.N(n)
		}
		return n - 1
	}
}

func TestDoBacksOffExponentiallyUntilMaxAttempts(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withRoundTrips(1), func(t *testing.T, l *scriptLab) {
		l.open(withLargestJitter, func(c *Config) { c.MaxAttempts = 12 })
		var pauses []float64
		last := time.Now()
		err := l.client.Do(limited(t), l.all, func(*Tx) error {
			pause := time.Since(last) - 2*scriptTrip // the rollback and the next begin
			pauses, last = append(pauses, pause.Seconds()*1000), time.Now()
			return errPgDeadlock
		})
		require.ErrorIs(t, err, errPgDeadlock)
		require.ErrorContains(t, err, "gave up after attempt 12")
		require.Len(t, pauses, 12)
		require.InDeltaSlice(t, []float64{7.5, 15, 30, 60, 120, 240, 480, 960, 1920, 1920, 1920},
			pauses[1:], 0.001)
	})
}

func TestDoRaisesLockTimeoutOnlyAfterItExpires(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		failures []error
		want     string // the limit in each attempt
	}{
		{[]error{errPgDeadlock, errPgNowait}, "[[6.25s] [6.25s] [6.25s]]"},
		{[]error{rm.ErrLockTimeout, errPgLockTimeout}, "[[6.25s] [12.5s] [25s]]"},
		{[]error{rm.ErrMaybeLockTimeout, errPgDeadlock}, "[[6.25s] [] []]"},
	} {
		runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
			l.open(withLargestJitter)
			var limits [][]time.Duration
			require.NoError(t, l.client.Do(limited(t), l.all, func(tx *Tx) error {
				if limits = append(limits, branchOf(tx, 2).lockLimits); len(limits) > len(c.failures) {
					return nil
				}
				return c.failures[len(limits)-1]
			}))
			require.Equal(t, c.want, fmt.Sprint(limits))
		})
	}
}

// One database detects its own deadlocks, and has no other BEGIN to share a round trip with.
func TestBranchKnowsWhetherItIsAlone(t *testing.T) {
	t.Parallel()
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.open(func(c *Config) { c.LockTimeout = time.Second })
		b := branchOf(l.begin(), 1)
		require.Equal(t, []time.Duration{time.Second}, b.lockLimits)
		require.False(t, b.isAlone)
		b = branchOf(l.begin(1), 1)
		require.Empty(t, b.lockLimits)
		require.True(t, b.isAlone)
	})
}

// The cause may be in any branch. Database 1 is a custom resource, which can explain nothing.
func TestDoFindsCauseOfFailureInEachDatabase(t *testing.T) {
	t.Parallel()
	expire := func(b *scriptBranch) { b.lockErr = rm.ErrLockTimeout }
	end := func(b *scriptBranch) { b.endedByStatement = true }
	fail := func(err error) func(*scriptBranch) {
		return func(b *scriptBranch) { b.failure = err }
	}
	unknown := "txn: outcome unknown: database N: " + rm.ErrEndedByStatement.Error()
	for _, c := range []struct {
		harm     func(*scriptBranch)
		returned error
		want     string
	}{
		{fail(errPgDuplicate), errPgDuplicate, fmt.Sprintf("database N: %v", errPgDuplicate)},
		{fail(errStoreDown), context.DeadlineExceeded, "database N: context deadline exceeded"},
		{fail(errPgDuplicate), errGaveUp, errGaveUp.Error()},
		{fail(nil), errPgDuplicate, errPgDuplicate.Error()},
		{
			fail(errPgDeadlock), errGaveUp,
			fmt.Sprintf("database N: %v: %v (gave up after attempt 1)", errPgDeadlock, errGaveUp),
		},
		{
			expire, errGaveUp,
			fmt.Sprintf("database N: %v: %v (gave up after attempt 1)", rm.ErrLockTimeout, errGaveUp),
		},
		{
			expire, nil,
			fmt.Sprintf("database N: %v: txn: aborted (gave up after attempt 1)", rm.ErrLockTimeout),
		},
		{end, errPgDeadlock, fmt.Sprintf("%s: %v", unknown, errPgDeadlock)},
		{func(b *scriptBranch) { expire(b); end(b) }, nil, unknown},
	} {
		runScriptLab(t, withRoundTrips(2, 3), func(t *testing.T, l *scriptLab) {
			l.all = append(l.all, NewResource(1, memstore.New()))
			l.open(func(c *Config) { c.MaxAttempts = 1 })
			for n := 2; n <= 3; n++ {
				err := l.client.Do(limited(t), l.all, func(tx *Tx) error {
					c.harm(branchOf(tx, n))
					return c.returned
				})
				require.EqualError(t, err, strings.Replace(c.want, "N:", fmt.Sprint(n, ":"), 1))
				require.Equal(t, "start 2, start 3; rollback 2, rollback 3", l.rounds())
			}
		})
	}
}
