package txn

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// isolationGuard is how a transaction protects its reads.
type isolationGuard struct {
	row    string // of the table in the guide
	level  sql.IsolationLevel
	suffix string // of each read
}

var isolationGuards = []isolationGuard{
	{"repeatable read", sql.LevelRepeatableRead, ""},
	{"serializable", sql.LevelSerializable, ""},
	{"locking reads", sql.LevelReadCommitted, " for update"},
}

func (g isolationGuard) do(ctx context.Context, d *duo, f func(tx *Tx) error) error {
	return d.Do(ctx, []Database{Isolated(d.a.Database, g.level), Isolated(d.b.Database, g.level)}, f)
}

func (g isolationGuard) read(ctx context.Context, db *account, tx *Tx, into *int) error {
	return db.scan(ctx, tx, "select n from things where id = 1"+g.suffix, into)
}

// isWaiting reports whether a transaction waits for a lock.
func isWaiting(t *testing.T, db *account) bool {
	if db.driver == "mysql" {
		return db.value(t, "select variable_value from "+map[bool]string{
			false: "information_schema", true: "performance_schema",
		}[db.isMySQL()]+".global_status where variable_name = 'innodb_row_lock_current_waits'") != "0"
	}
	return db.value(t, "select count(*) from pg_locks where not granted") != "0"
}

// interleave runs second between the two halves of a first transaction, as far as locks allow.
func (g isolationGuard) interleave(t *testing.T, d *duo, before, second, after func(*Tx) error) {
	t.Helper()
	d.a.admin(t, "update things set n = 0")
	d.b.admin(t, "update things set n = 0")
	ctx, result := limited(t), make(chan error, 1)
	start := sync.OnceFunc(func() {
		go func() { result <- g.do(ctx, d, second) }()
		require.Eventually(t, func() bool { return len(result) > 0 || isWaiting(t, d.a) }, waitTimeout,
			5*time.Millisecond)
	})
	require.NoError(t, g.do(ctx, d, func(tx *Tx) error {
		if err := before(tx); err != nil {
			return err
		}
		start()
		return after(tx)
	}))
	require.NoError(t, wait(t, "the second transaction", result))
}

// anomalies returns those that two transactions show, as the guide lists them.
func (g isolationGuard) anomalies(t *testing.T, d *duo) string {
	var found []string
	var x, y int
	ctx := limited(t)
	readX := func(tx *Tx) error { return g.read(ctx, d.a, tx, &x) }
	readY := func(tx *Tx) error { return g.read(ctx, d.b, tx, &y) }
	writeX := func(tx *Tx) error { return d.a.change(ctx, tx, 1, 1) }
	writeY := func(tx *Tx) error { return d.b.change(ctx, tx, 1, 1) }
	then := func(first, second func(*Tx) error) func(*Tx) error {
		return func(tx *Tx) error {
			if err := first(tx); err != nil {
				return err
			}
			return second(tx)
		}
	}
	g.interleave(t, d, readX, then(readY, writeX), writeY)
	if x == 0 && y == 0 {
		found = append(found, "write skew") // each has missed the other's write
	}
	g.interleave(t, d, readX, then(writeX, writeY), readY)
	if x != y {
		found = append(found, "fractured read")
	}
	if len(found) == 0 {
		return "neither"
	}
	return strings.Join(found, ", ")
}

// TestIsolationAcrossDatabases produces the table of the guide.
func TestIsolationAcrossDatabases(t *testing.T) {
	t.Parallel()
	skipShort(t)
	rows := make([]string, len(isolationGuards))
	for _, drivers := range [][2]string{
		{"pgxpool", "pgxpool"}, {"pgxpool", "mysql"}, {"mysql", "pgxpool"}, {"mysql", "mysql"},
	} {
		t.Run(drivers[0]+"-"+drivers[1], func(t *testing.T) {
			d := openDuo(withoutServers(t), newAccount(t, 1, drivers[0]), newAccount(t, 2, drivers[1]),
				lockTimeoutIs(200*time.Millisecond))
			for i, g := range isolationGuards {
				rows[i] += " " + g.anomalies(t, d) + " |"
			}
		})
	}
	guide, err := os.ReadFile("../docs/transactions/isolation.md")
	require.NoError(t, err)
	lines := strings.Split(string(guide), "\n")
	for i, g := range isolationGuards {
		row := "| " + g.row + " |" + rows[i]
		require.True(t, slices.Contains(lines, row), "the guide lacks the row\n%s", row)
	}
}

// TestLockGuardsOtherDatabaseUnlessInLastResource: the last resource releases its locks at the
// commit point, before the prepared branches commit. So the next holder of the lock can read old
// data there, unless its read locks too.
func TestLockGuardsOtherDatabaseUnlessInLastResource(t *testing.T) {
	t.Parallel()
	for role, isGuarded := range map[string]bool{prepares: true, lastResource: false} {
		t.Run(role, func(t *testing.T) {
			// At this stage a prepared branch is about to commit.
			var d *duo
			var free, stale bool
			d = newDuo(t, "pgxpool", role, beforePhaseTwo(func() {
				free = d.a.value(t, "select pg_try_advisory_xact_lock(7)") == "true"
				stale = d.b.sum(t) == 0
			}))
			ctx := limited(t)
			require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
				return errors.Join(d.a.exec(ctx, tx, "select pg_advisory_xact_lock(7)"),
					d.a.change(ctx, tx, 1, 1), d.b.change(ctx, tx, 1, 1))
			}))
			require.Equal(t, []bool{!isGuarded, !isGuarded}, []bool{free, stale})
		})
	}
}

// TestLockingReadsLoseNoUpdate is the pattern of the guide: lock each row that is read, in the
// order of the databases.
func TestLockingReadsLoseNoUpdate(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forRoles(t, []string{"pgxpool", "mysql"}, func(t *testing.T, driver, role string) {
		d, ctx, g := newDuo(t, driver, role), limited(t), isolationGuards[2]
		increment := func(tx *Tx) error {
			var x, y int
			err := g.read(ctx, d.a, tx, &x)
			if err == nil {
				err = g.read(ctx, d.b, tx, &y)
			}
			if err == nil { // each value is computed from the other database
				err = errors.Join(d.a.exec(ctx, tx, "update things set n = "+d.a.mark()+" where id = 1", y+1),
					d.b.exec(ctx, tx, "update things set n = $1 where id = 1", x+1))
			}
			return err
		}
		const workers, each = 4, 10
		results := make(chan error, workers*each)
		for range workers {
			go func() {
				for range each {
					results <- g.do(ctx, d, increment)
				}
			}()
		}
		for range workers * each {
			require.NoError(t, wait(t, "an increment", results))
		}
		d.holds(t, workers*each, workers*each)
	})
}
