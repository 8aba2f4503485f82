package txn

import (
	"context"
	"database/sql"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// TestLongTransactionCostsNothing: the client's memory does not grow with the transactions that
// complete meanwhile. Each has two of three databases, so no state machine sees all of them.
func TestLongTransactionCostsNothing(t *testing.T) {
	t.Parallel()
	all := [...]Database{&quick{n: 1}, &quick{n: 2}, &quick{n: 3}}
	client := newCluster(t).open(longTimeouts, all[:]...)
	long, err := client.Begin(t.Context(), all[:]...)
	require.NoError(t, err)
	defer long.Rollback()
	var group sync.WaitGroup
	for i := range 12 {
		group.Go(func() {
			for range 25 {
				tx, err := client.Begin(t.Context(), all[i%3], all[(i+1)%3])
				if err == nil {
					err = tx.Commit(t.Context())
				}
				require.NoError(t, err)
			}
		})
	}
	group.Wait()
	require.Eventually(t, func() bool {
		client.dispatcher.mu.Lock()
		defer client.dispatcher.mu.Unlock()
		return len(client.dispatcher.txs) == 0
	}, time.Minute, time.Millisecond)
	client.dispatcher.mu.Lock()
	facts := client.paxos.node.Machine.(core.Describer).Describe()
	remembered := len(client.paxos.session.remembered)
	client.dispatcher.mu.Unlock()
	require.Zero(t, remembered)
	require.LessOrEqual(t, len(facts), len(all), "what each resource manager knows: %v", facts)
}

// slow is a quick database that prepares when the test allows it.
type slow struct {
	*quick
	prepares chan bool
	left     atomic.Bool // its connection has been released
}

func (s *slow) manager() rm.Manager { return s }

type slowBranch struct {
	quickBranch
	slow *slow
}

func (s *slow) Begin(context.Context, string) (rm.Branch, error) {
	return &slowBranch{quickBranch{db: s.quick}, s}, nil
}

func (b *slowBranch) Release() { b.slow.left.Store(true) }

func (b *slowBranch) Prepare(context.Context) error {
	b.slow.prepares <- true
	<-b.slow.prepares
	return nil
}

// TestConnectionIsKeptDuringPrepare: a server can report an aborted transaction as forgotten at
// any time. A connection must not return to its pool in the middle of a statement.
func TestConnectionIsKeptDuringPrepare(t *testing.T) {
	t.Parallel()
	a, b := &quick{n: 1}, &slow{quick: &quick{n: 2}, prepares: make(chan bool)}
	client := newCluster(t).open(longTimeouts, a, b)
	tx, err := client.Begin(t.Context(), a, b)
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- tx.Commit(t.Context()) }()
	wait(t, "a prepare", b.prepares)
	for num := range uint8(2) {
		client.paxos.receive([]core.Message{{
			Type: core.MsgForgotten, From: core.Role{Kind: core.Leader, ID: 1},
			To: core.Role{Kind: core.RM, ID: num + 1}, Tx: tx.id, Members: tx.participants,
		}})
	}
	require.Error(t, wait(t, "an outcome", ended))
	require.False(t, b.left.Load())
	b.prepares <- true
	require.Eventually(t, b.left.Load, time.Minute, time.Millisecond)
}

// TestForgetCoversAllUpToLowWaterMark, because their own messages may be lost, and no others.
func TestForgetCoversAllUpToLowWaterMark(t *testing.T) {
	t.Parallel()
	client := newCluster(t).open(longTimeouts, &quick{n: 1})
	client.dispatcher.mu.Lock()
	defer client.dispatcher.mu.Unlock()
	defer clear(client.dispatcher.txs)
	p := client.paxos
	id := func(seq uint32) core.TxID { return link.TxOf(uint64(p.session.idRange)<<32 | uint64(seq)) }
	for _, seq := range []uint32{3, 1, 6, 5, 2, 4} {
		client.dispatcher.txs[id(seq)] = &txState{participants: 1, remembered: 1}
		p.session.remember(seq)
	}
	p.forget(&core.Message{
		Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: 1},
		To: core.Role{Kind: core.RM, ID: 1}, Tx: id(5), Members: 1, Low: 3,
	})
	require.Equal(t, []uint32{4, 6}, p.session.remembered)
	require.Len(t, client.dispatcher.txs, 2)
}

// TestNoOperationRunsInUnregisteredDatabase: until a database is registered, the client knows
// neither its identity nor the XID suffix. It would find no branch, and report that as resolved.
func TestNoOperationRunsInUnregisteredDatabase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		joined bool
		down   error
		runs   bool
	}{
		{name: "during Open"},
		{name: "unavailable since Open", joined: true, down: context.DeadlineExceeded},
		{name: "registered", joined: true, runs: true},
	} {
		client, err := newClient(t.Context(), Config{
			Cluster: "shop", Databases: []Database{&quick{n: 1}},
		})
		require.NoError(t, err)
		client.databases.joined, client.databases.down[1] = c.joined, c.down
		d := client.dispatcher
		d.mu.Lock()
		d.dispatch(core.Message{
			Type: core.MsgCommit, Tx: link.TxOf(1), Members: core.SetOf(1, 2),
			To: core.Role{Kind: core.Resource, ID: 1},
		})
		runs := len(d.busy) > 0
		d.draining = true // discards the queued operation
		d.mu.Unlock()
		require.NoError(t, client.Close(limited(t)))
		require.Equal(t, c.runs, runs, c.name)
	}
}

// TestEachCallTakesTheLock: all transactions share the client's state. Two that take an ID
// concurrently would otherwise sometimes get the same one. It reads the stacks of all goroutines,
// so it must not run in parallel with other tests.
func TestEachCallTakesTheLock(t *testing.T) {
	client, err := newClient(t.Context(), Config{
		Cluster: "locks", Servers: []string{"127.0.0.1:1"}, Databases: []Database{&quick{n: 1}},
	}) // which dials nothing
	require.NoError(t, err)
	c, s := client.dispatcher, client.paxos
	c.drain()
	c.stop(true)
	for name, call := range map[string]func(){
		"(*dispatcher).nextID":     func() { c.nextID(t.Context(), 1) }, //nolint:errcheck // it is closed
		"(*dispatcher).returnID":   func() { c.returnID(core.TxID{}) },
		"(*dispatcher).abortID":    func() { c.abortID(core.TxID{}, 1) },
		"(*dispatcher).commit":     func() { c.commit(&txState{}) },
		"(*dispatcher).stop":       func() { c.stop(false) },
		"(*paxosMode).nextID":      func() { s.nextID(t.Context(), 1) }, //nolint:errcheck // not wanted
		"(*paxosMode).receive":     func() { s.receive(nil) },
		"(*paxosMode).hello":       func() { s.hello(nil) },
		"(*paxosMode).handleHello": func() { _ = s.handleHello(&link.Hello{}, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			c.mu.Lock()
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				call()
			}()
			defer func() {
				c.mu.Unlock()
				<-ended
			}()
			for late := limited(t); !isLocked("txn." + name); time.Sleep(time.Millisecond) {
				select {
				case <-ended:
					require.Fail(t, "it does not wait for the lock")
				case <-late.Done():
					require.Fail(t, "it waits for something else")
				default:
				}
			}
		})
	}
}

// isLocked reports whether a goroutine waits for a lock in this method.
func isLocked(method string) bool {
	all := make([]byte, 1<<24)
	for g := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		state, stack, _ := strings.Cut(g, "\n")
		if strings.Contains(state, "sync.Mutex.Lock") && strings.Contains(stack, method+"(") {
			return true
		}
	}
	return false
}

// TestAbandonedBranchesAreReleasedOnce, and none during its operation (invariant T10).
func TestAbandonedBranchesAreReleasedOnce(t *testing.T) {
	type end struct {
		do   func(*scriptLab, scriptTx)
		idle []time.Duration // when the other branches are released
	}
	runScriptCases(t, withPaxos(3), map[string]end{
		"closed": {func(l *scriptLab, _ scriptTx) { l.abandon() }, millis(0)},
		"forgotten": {func(l *scriptLab, x scriptTx) {
			l.server(1).tell(core.MsgForgotten, x)
			l.answerQuery(core.MsgForgotten, x)
		}, millis(900)},
	}, func(t *testing.T, l *scriptLab, c end) {
		l.open()
		l.db(2).on("prepare", takes(900*time.Millisecond, nil))
		x, commit := l.commit(1, 2, 3)
		c.do(l, x)
		require.ErrorAs(t, commit.result(), new(*UnknownError))
		l.sleep(time.Second)
		require.Equal(t, c.idle, l.times(l.db(1), "Release"))
		require.Equal(t, millis(900), l.times(l.db(2), "Release"))
		require.Equal(t, c.idle, l.times(l.db(3), "Release"))
	})
}

// TestPhaseTwoIsRetriedButNeverConcurrently: Commit returns when the last database has committed.
func TestPhaseTwoIsRetriedButNeverConcurrently(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		slow := 5 * scriptRetry / 2
		l.db(2).on("commit prepared", takes(slow, errScript))
		x, commit := l.commit(1, 2)
		l.server(1).tell(core.MsgCommit, x)
		l.sleep(slow + scriptRetry)
		l.db(2).on("commit prepared", nil)
		require.ErrorIs(t, commit.result(), errStillWaiting)
		l.sleep(slow + scriptRetry)
		require.NoError(t, commit.result())
		attempts := l.times(l.db(2), "commit prepared")
		require.Len(t, attempts, 3)
		require.GreaterOrEqual(t, min(attempts[1]-attempts[0], attempts[2]-attempts[1]), slow)
		require.Contains(t, l.log.String(), "branch operation failed; retrying")
		require.NotContains(t, l.log.String(), "recovery of a branch failed")
	})
}

// TestServersCannotRequestWhatClientCannotDo: to prepare before Commit or for another client, or to
// use a database that it does not have.
func TestServersCannotRequestWhatClientCannotDo(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		l.open()
		tx := l.begin(1, 2)
		defer tx.Rollback()
		l.server(1).tell(core.MsgPrepare, scriptTxOf(tx))
		l.server(1).tell(core.MsgPrepare, foreignTx(1, 1))
		l.server(1).tell(core.MsgCommit, scriptTx{foreignTx(1, 2).id, core.SetOf(4)})
		l.sleep(time.Second)
		require.Empty(t, l.times(l.db(1), "prepare"))
		require.Empty(t, l.times(l.server(1), core.MsgPhase2a))
		require.Empty(t, l.times(l.server(1), core.MsgDone))
		require.ErrorIs(t, l.start(tx.Commit).result(), errQueriedEarly)
	})
}

func TestAbortNamesFirstCause(t *testing.T) {
	const late = 4 * time.Second
	type failure struct {
		first, second, resolve scriptHook
		want                   string
	}
	runScriptCases(t, withPaxos(3), map[string]failure{
		"error":   {second: takes(0, errScript), want: "database 2: injected failure"},
		"timeout": {first: hangs, want: "database 1: prepare timed out after 3s"},
		"late vote to abort": {
			first: takes(late, rm.RolledBack(errScript)), want: "database 1: injected failure",
		},
		"two errors": {
			first: hangs, second: takes(0, rm.RolledBack(errScript)),
			want: "database 2: injected failure",
		},
		"late vote to commit": {first: takes(late, nil), want: "aborted by recovery"},
		"failed rollback":     {resolve: takes(0, errScript), want: "aborted by recovery"},
	}, func(t *testing.T, l *scriptLab, c failure) {
		l.open()
		l.db(1).on("prepare", c.first)
		l.db(2).on("prepare", c.second)
		l.db(2).on("rollback prepared", c.resolve)
		x, commit := l.commit(1, 2)
		l.sleep(late)
		l.server(1).tell(core.MsgAbort, x)
		l.db(2).on("rollback prepared", nil)
		l.sleep(scriptRetry)
		require.ErrorIs(t, commit.result(), ErrAborted)
		require.ErrorContains(t, commit.result(), c.want)
	})
}

// TestAbortByLastResourceWaitsForAllDatabases: for the rollback, and for the abort record.
func TestAbortByLastResourceWaitsForAllDatabases(t *testing.T) {
	runScriptCases(t, scriptSetup{}, map[string]string{
		"rollback": "rollback prepared", "abort record": "Decision",
	}, func(t *testing.T, l *scriptLab, slow string) {
		l.open()
		l.db(2).fail("decide", rm.RolledBack(errScript))
		for _, db := range l.dbs {
			db.on(slow, takes(time.Second, nil))
		}
		_, commit := l.commit(1, 2)
		require.ErrorIs(t, commit.result(), errStillWaiting)
		l.sleep(time.Second)
		require.ErrorIs(t, commit.result(), ErrAborted)
		require.ErrorContains(t, commit.result(), "database 2: injected failure")
		require.Empty(t, leftovers(l.client))
	})
}

// TestHeuristicOutcomesAreCounted: one in the client's own transaction, and one in recovery.
func TestHeuristicOutcomesAreCounted(t *testing.T) {
	type heuristic struct {
		err     error
		outcome core.MsgType
		want    Stats
		says    string
	}
	runScriptCases(t, withPaxos(3), map[string]heuristic{
		"rollback": {rm.ErrHeuristicRollback, core.MsgCommit, Stats{Lost: 1, ByHand: 2}, "is lost"},
		"commit": {
			rm.ErrHeuristicCommit, core.MsgAbort, Stats{Unknown: 1, ByHand: 2}, "was committed",
		},
		"hazard": {rm.ErrMaybeLost, core.MsgCommit, Stats{Lost: 1, MaybeLost: 2}, "may be lost"},
	}, func(t *testing.T, l *scriptLab, c heuristic) {
		client := l.open()
		x, _ := l.commit(1, 2)
		l.db(2).fail("", c.err)
		l.server(1).tell(c.outcome, x)
		l.server(1).tell(c.outcome, foreignTx(1, 1))
		l.sleep(scriptRetry)
		c.want.Servers = 3
		require.Equal(t, c.want, client.Stats())
		require.Equal(t, 2, l.log.count("but its branch "+c.says)+l.log.count("and its branch "+c.says))
	})
}

func TestMissingBranchCountsAsResolvedOnlyIfOperatorWaits(t *testing.T) {
	type missing struct {
		err                   error
		isAwaited, isResolved bool
	}
	runScriptCases(t, withPaxos(3), map[string]missing{
		"awaited":       {rm.ErrFateUnknown, true, true},
		"not awaited":   {rm.ErrFateUnknown, false, false},
		"another error": {errScript, true, false},
	}, func(t *testing.T, l *scriptLab, c missing) {
		client, x := l.open(), foreignTx(1, 1)
		if c.isAwaited {
			client.dispatcher.awaited.Store(x.id, new(atomic.Pointer[error]))
		}
		l.db(1).fail("Resolve(commit)", c.err)
		l.server(1).tell(core.MsgCommit, x)
		l.sleep(scriptRetry)
		require.Equal(t, c.isResolved, len(l.times(l.db(1), "Resolve(commit)")) == 1)
		require.Equal(t, !c.isResolved, l.log.has("recovery of a branch failed")())
	})
}

// TestRecoveryUsesAllItsConnectionsAndNoMore checks invariant T17.
func TestRecoveryUsesAllItsConnectionsAndNoMore(t *testing.T) {
	runScriptLab(t, withPaxos(3), func(t *testing.T, l *scriptLab) {
		db := l.db(1)
		db.conns = 2
		db.on("Resolve(commit)", takes(30*time.Millisecond, nil))
		l.open()
		for round := range 2 {
			l.reset()
			for seq := range 5 {
				l.server(1).tell(core.MsgCommit, foreignTx(round, 1+seq))
			}
			l.sleep(100 * time.Millisecond)
			require.Equal(t, millis(0, 0, 30, 30, 60), l.times(db, "Resolve(commit)"))
		}
		l.reset()
		for seq := range 5 {
			l.server(1).tell(core.MsgCommit, foreignTx(2, 1+seq))
		}
		require.NoError(t, l.client.Close(limited(t)))
		require.Equal(t, millis(0, 0), l.times(db, "Resolve(commit)"), "the queue is left to others")
	})
}

// TestBackgroundWorkOutlastsAnOutage of all databases and servers.
func TestBackgroundWorkOutlastsAnOutage(t *testing.T) {
	runScriptCases(t, withPaxos(3), map[string]scriptHook{
		"errors": takes(0, errScript), "no responses": hangs,
	}, func(t *testing.T, l *scriptLab, failure scriptHook) {
		client := l.open(func(c *Config) { c.hour = 10 * time.Second })
		for _, db := range l.dbs {
			db.on("", failure)
		}
		for _, s := range l.servers {
			s.restart(errConnRefused)
		}
		l.db(2).addRange(foreignRange, "", 0)
		l.db(1).plant(time.Hour, l.db(1).xidOf(foreignLastResourceTx(1)))
		l.sleep(15 * time.Second)
		require.Equal(t, 3, client.Stats().RecoveryErrors)
		require.Zero(t, client.Stats().Servers)

		for _, db := range l.dbs {
			db.on("", nil)
		}
		for _, s := range l.servers {
			s.restart(nil)
		}
		l.reset()
		l.sleep(70 * time.Second) // garbage collection waits a minute for a response
		require.Equal(t, Stats{Servers: 3}, client.Stats())
		require.Empty(t, l.db(1).prepared())
		for _, db := range l.dbs {
			require.NotEmpty(t, l.times(db, "ExpiredRanges(4m0s)"), "garbage collection")
		}
		l.server(1).replace()
		l.sleep(2 * time.Second)
		require.Equal(t, []uint32{2}, l.server(2).sessions(), "session renewal")
		require.Empty(t, leftovers(client))
	})
}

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
				noScans(c)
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
