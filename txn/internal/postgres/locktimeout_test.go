package postgres

import (
	"testing"
	"time"

	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

var errLockWait = &pgconn.PgError{Code: "55P03", Routine: "ProcessInterrupts"}

// lockTimeoutIn returns the lock_timeout of a branch with this limit, or with none if it is 0.
func lockTimeoutIn(f *fixture, limit time.Duration) string {
	b := f.begin()
	defer b.Rollback(f.ctx) //nolint:errcheck // always succeeds
	if limit != 0 {
		b.LimitLockWaits(limit)
	}
	return b.value("show lock_timeout")
}

func TestLockTimeoutStaysInRangeOfPostgreSQL(t *testing.T) {
	eachDriver(t, "", func(t *testing.T, f *fixture) {
		require.Equal(t, "1ms", lockTimeoutIn(f, time.Nanosecond))
		require.Equal(t, "2s", lockTimeoutIn(f, 2*time.Second))
		require.Equal(t, "2147483647ms", lockTimeoutIn(f, 1000*time.Hour))
		require.Equal(t, "0", lockTimeoutIn(f, 0))
	})
}

func TestLockTimeoutOfSessionPrevails(t *testing.T) {
	eachDriver(t, "&lock_timeout=7s", func(t *testing.T, f *fixture) {
		require.Equal(t, "7s", lockTimeoutIn(f, time.Second))
		require.Equal(t, "7s", lockTimeoutIn(f, 0))
	})
	t.Run("set after its first use", func(t *testing.T) {
		f := newFixture(t, "stdlib", "")
		require.NoError(t, f.begin().exec("set lock_timeout = '7s'").CommitOnePhase(f.ctx))
		require.Equal(t, "7s", lockTimeoutIn(f, time.Second))
		require.Equal(t, "7s", lockTimeoutIn(f, time.Second))
	})
}

func TestLockTimeoutErrorBlamesOnlyTheClientsLimit(t *testing.T) {
	type attempt struct {
		limit, waited    time.Duration
		statement        string
		failed, returned error
		isExposed, isOK  bool
	}
	hide := func(a *attempt) { a.failed, a.isExposed = nil, true }
	for name, c := range map[string]struct {
		change func(*attempt)
		want   error
	}{
		"expired":     {func(*attempt) {}, rm.ErrLockTimeout},
		"no limit":    {func(a *attempt) { a.limit = 0 }, nil},
		"too early":   {func(a *attempt) { a.waited-- }, nil},
		"own limit":   {func(a *attempt) { a.statement = "SET LOCAL LOCK_TIMEOUT = 5" }, nil},
		"NOWAIT":      {func(a *attempt) { a.failed = serverError("55P03") }, nil},
		"not exposed": {func(a *attempt) { a.failed = nil }, nil},
		"hidden":      {hide, rm.ErrMaybeLockTimeout},
		"hidden, then aborted": {
			func(a *attempt) { hide(a); a.returned = serverError("25P02") }, rm.ErrMaybeLockTimeout,
		},
		"hidden, too early":    {func(a *attempt) { hide(a); a.waited-- }, nil},
		"exposed, not failed":  {func(a *attempt) { hide(a); a.isOK = true }, nil},
		"other error seen":     {func(a *attempt) { hide(a); a.failed = serverError("22012") }, nil},
		"other error returned": {func(a *attempt) { hide(a); a.returned = serverError("22012") }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, simtime.Run(t, func(t *testing.T) {
				a := attempt{limit: time.Second, waited: time.Second, failed: errLockWait}
				c.change(&a)
				b, s := scriptedBranch(t)
				if a.limit > 0 {
					b.LimitLockWaits(a.limit)
				}
				b.exposed.Store(a.isExposed)
				b.noteStatement(a.statement)
				b.noteStatement("delete from t")
				time.Sleep(a.waited)
				b.noteError(a.failed)
				s.isFailed = !a.isOK
				require.ErrorIs(t, b.LockTimeoutError(t.Context(), a.returned), c.want)
			}))
		})
	}
}
