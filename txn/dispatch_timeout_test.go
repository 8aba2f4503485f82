package txn

import (
	"database/sql"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// inUse returns how many connections of the application's pool are taken.
func (s *subject) inUse() int {
	if p, ok := s.Database.(*Postgres); ok {
		return int(p.pool.Stat().AcquiredConns())
	}
	return s.Database.(*MariaSQL).db.Stats().InUse
}

// TestPrepareSlowerThanTheAbort: the servers abort a transaction while its databases still prepare.
// When they respond, the branches are rolled back, and the connections return to their pools. No
// other session may help: in MariaDB none can.
func TestPrepareSlowerThanTheAbort(t *testing.T) {
	t.Parallel()
	for _, kind := range []testdb.Kind{testdb.PostgreSQL, testdb.MariaDB} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			a, b := pair(t, kind)
			if kind == testdb.MariaDB { // by default it keeps idle sessions
				db, err := sql.Open("mysql", b.server.URL())
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, db.Close()) })
				b.Database = MariaDB(2, db)
			}
			cluster, answer := newCluster(t), make(chan struct{})
			var prepared atomic.Int32
			client := cluster.open(func(c *Config) {
				c.Grace = time.Hour
				c.stage = func(name string) {
					if name == "prepared" && prepared.Add(1) <= 2 {
						<-answer
					}
				}
			}, a.Database, b.Database)
			before := [...]int{a.inUse(), b.inUse()}

			slow, outcome := begin(t, client, 1, 1, a, b), make(chan error, 1)
			id := slow.ID()
			go func() { outcome <- slow.Commit(limited(t)) }()
			// A query makes the servers decide. Otherwise they get no message before all have prepared.
			require.ErrorIs(t, client.Outcome(limited(t), id), ErrAborted)
			require.Eventually(t, func() bool { return prepared.Load() == 2 }, time.Minute, time.Millisecond)
			for range 10 {
				require.NoError(t, begin(t, client, 2, 1, a, b).Commit(limited(t)))
			}
			require.Equal(t, [...]int{before[0] + 1, before[1] + 1}, [...]int{a.inUse(), b.inUse()},
				"a session that still prepares goes back to its pool")
			close(answer)
			require.ErrorIs(t, wait(t, "Commit", outcome), ErrAborted)

			require.Eventually(t, func() bool {
				return before == [...]int{a.inUse(), b.inUse()}
			}, time.Minute, time.Millisecond, "a session is lost")
			settled(t, cluster, a, b)
		})
	}
}
