package txn

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

const oneDay = 24 * time.Hour

// collector returns the garbage collector of a client that runs nothing else.
func (l *stubLab) collector(databases ...Database) rangeCollector {
	r := l.registry(nil, databases...)
	require.NoError(l.t, r.admitAll(l.ctx()))
	return rangeCollector{r.config, r}
}

// addSharedRange adds a range to database 2, and its marker row to database 1.
func (l *stubLab) addSharedRange(id int64, age time.Duration) {
	l.a.addRange(-id, "2="+l.b.databaseID+" ", age)
	l.b.addRange(id, "1="+l.a.databaseID+" ", age)
}

// TestExpiredRangeIsDeletedUnlessNeeded covers invariant T5.
func TestExpiredRangeIsDeletedUnlessNeeded(t *testing.T) {
	const id = stubRangeID
	orphan := func(rangeID int64, participants core.Set) func(*stubLab) {
		return func(l *stubLab) { l.a.orphan(l.a.xidOf(xid.FromRecordKey(rangeID, 1), participants)) }
	}
	fail := func(method string) func(*stubLab) {
		return func(l *stubLab) { l.a.fail(method, errStubDenied) }
	}
	for name, c := range map[string]struct {
		arrange func(*stubLab)
		isKept  bool
		err     error
	}{
		"unused":            {arrange: func(*stubLab) {}},
		"not quite a day":   {func(l *stubLab) { l.addSharedRange(id, oneDay-time.Second) }, true, nil},
		"prepared branch":   {orphan(id, core.SetOf(1, 2)), true, nil},
		"of another range":  {arrange: orphan(id+1, core.SetOf(1, 2))},
		"decided elsewhere": {arrange: orphan(id, core.SetOf(1, 3))},
		"malformed XID":     {func(l *stubLab) { l.a.orphan("pd1_shop_?") }, true, nil},
		"older copy":        {func(l *stubLab) { delete(l.a.ranges, -id) }, true, nil},
		"another database":  {func(l *stubLab) { l.b.addRange(id, "1=other ", 2*oneDay) }, true, nil},
		"not configured":    {func(l *stubLab) { l.b.addRange(id, "3=other ", 2*oneDay) }, true, nil},
		"written by a version without markers": {arrange: func(l *stubLab) {
			delete(l.a.ranges, -id)
			l.b.addRange(id, "1:"+l.a.databaseID+" ", 2*oneDay)
		}},
		"marker is unreadable": {fail("HasRange"), true, errStubDenied},
		"scan fails":           {fail("Recover"), true, errStubDenied},
		"scan is not durable":  {fail("Barrier"), true, errStubDenied},
	} {
		runStubCase(t, name, func(t *testing.T, l *stubLab) {
			gc := l.collector(l.a, l.b)
			l.addSharedRange(id, oneDay+time.Second)
			c.arrange(l)
			hasMarker := l.a.has(-id)
			require.NoError(t, gc.collect(l.ctx(), 1))
			require.Equal(t, hasMarker, l.a.has(-id), "a marker outlives its range")
			require.ErrorIs(t, gc.collect(l.ctx(), 2), c.err)
			require.Equal(t, c.isKept, l.b.has(id))
			require.NoError(t, gc.collect(l.ctx(), 1))
			require.Equal(t, hasMarker && c.isKept, l.a.has(-id))
		})
	}
}

func TestRangeThatIsRetainedForAWeekIsReported(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		gc := l.collector(l.b)
		l.b.addRange(stubRangeID, "1=gone ", 7*oneDay-time.Second)
		require.NoError(t, gc.collect(l.ctx(), 2))
		require.Empty(t, l.logged())
		time.Sleep(2 * time.Second)
		require.NoError(t, gc.collect(l.ctx(), 2))
		require.Regexp(t, `retained for over a week.* ranges=1 participants="1=gone "`, l.logged())
	})
}

func TestGarbageCollectorWarnsOnlyOfFailures(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		gc := l.collector(l.a)
		gc.config.random = func(n time.Duration) time.Duration { return n / 2 }
		ctx, stop := context.WithCancel(t.Context())
		go gc.run(ctx)
		time.Sleep(time.Hour + time.Second)
		require.Empty(t, l.logged())

		l.a.addRange(stubRangeID, "", 2*oneDay)
		l.a.fail("DeleteRange", errStubDenied)
		time.Sleep(time.Hour)
		warning := l.logged()
		require.Contains(t, warning, `cannot delete expired decision records" database=1`)
		l.a.fail("DeleteRange", nil)
		time.Sleep(time.Hour)
		require.False(t, l.a.has(stubRangeID))

		l.a.hang("ExpiredRanges")
		time.Sleep(time.Hour)
		stop()
		synctest.Wait()
		require.Equal(t, warning, l.logged(), "an interrupted collection has not failed")
	})
}

func TestGarbageCollectionStopsAtItsDeadline(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		gc := l.collector(l.a, l.b)
		for i := range int64(3) {
			l.addSharedRange(stubRangeID+i, 2*oneDay)
		}
		l.a.hang("HasRange")
		require.ErrorIs(t, gc.collect(l.ctx(), 2), context.DeadlineExceeded)
		require.Equal(t, 1, l.a.count("HasRange"))
	})
}

func TestOpenRemovesRetiredDatabasesFromRanges(t *testing.T) {
	arrange := func(l *stubLab) (last *stubDB, config Config) {
		last = newStubDB(5)
		for i, participants := range []string{"2=b 3=c 4=d ", "3=c ", "4=d "} {
			last.addRange(stubRangeID+int64(i), participants, 0)
		}
		l.a.fail("Check", errStubDown)
		return last, l.config(l.a, Retired(2), l.c, Retired(4), last)
	}
	runStubCase(t, "success", func(t *testing.T, l *stubLab) {
		last, config := arrange(l)
		_, err := l.tryOpen(config)
		require.NoError(t, err)
		for i, want := range []string{"3=c ", "3=c ", ""} {
			require.Equal(t, want, last.ranges[stubRangeID+int64(i)].Participants)
		}
		require.Equal(t, 3, last.count("SetRangeParticipants"), "other rows are not rewritten")
		require.Zero(t, l.a.count("ExpiredRanges"), "it is down")
	})
	for _, method := range []string{"ExpiredRanges", "SetRangeParticipants"} {
		runStubCase(t, method+" fails", func(t *testing.T, l *stubLab) {
			last, config := arrange(l)
			last.fail(method, errStubDenied)
			_, err := l.tryOpen(config)
			require.EqualError(t, err, fmt.Sprint("txn: database 5: ", errStubDenied))
		})
	}
}
