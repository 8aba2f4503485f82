package txn

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/memstore"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

func serversRespond() ([]string, bool) { return []string{"s1", "s2"}, true }

func serversAreSilent() ([]string, bool) { return nil, false }

func TestDatabaseIsCheckedForItsRole(t *testing.T) {
	for name, c := range map[string]struct {
		servers     func() ([]string, bool)
		lockTimeout time.Duration
		want        []rm.Role
	}{
		"one database": {want: []rm.Role{{Decides: true}}},
		"the last resource does not prepare": {want: []rm.Role{
			{Prepares: true, Decides: true, MayDeadlock: true}, {Decides: true, MayDeadlock: true},
		}},
		"lock waits are unlimited": {lockTimeout: -1, want: []rm.Role{
			{Prepares: true, Decides: true}, {Decides: true},
		}},
		"Paxos Commit": {servers: serversRespond, lockTimeout: time.Second, want: []rm.Role{
			{Prepares: true, MayDeadlock: true}, {Prepares: true, MayDeadlock: true},
		}},
	} {
		runStubCase(t, name, func(t *testing.T, l *stubLab) {
			r := l.registry(c.servers, []Database{l.a, l.b}[:len(c.want)]...)
			r.config.LockTimeout = c.lockTimeout
			require.NoError(t, r.admitAll(l.ctx()))
			require.Equal(t, c.want, []rm.Role{l.a.role, l.b.role}[:len(c.want)])
		})
	}
}

func TestOpenNamesEveryUnusableDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		errs [3]error
		want string
	}{
		"one is rejected": {[3]error{nil, errStubDenied, nil}, "txn: database 2: permission denied"},
		"two are rejected": {
			[3]error{errStubDenied, errStubDown, errStubDenied},
			"txn: database 1: permission denied\ndatabase 3: permission denied",
		},
		"all are down": {
			[3]error{errStubDown, errStubDown, errStubDown},
			fmt.Sprintf("txn: database 1: %v\ndatabase 2: %[1]v\ndatabase 3: %[1]v", errStubDown),
		},
	} {
		runStubCase(t, name, func(t *testing.T, l *stubLab) {
			all := []*stubDB{l.a, l.b, l.c}
			for i, db := range all {
				db.fail("Check", c.errs[i])
			}
			_, err := l.tryOpen(l.config(l.a, l.b, l.c))
			require.EqualError(t, err, c.want)
			for _, db := range all {
				require.Empty(t, db.registrations, "the operator may still change the numbers")
			}
		})
	}
}

func TestOpenReportsFailedWrite(t *testing.T) {
	for _, method := range []string{"Register", "WriteCatalog", "AddRange"} {
		runStubCase(t, method, func(t *testing.T, l *stubLab) {
			l.b.fail(method, errStubDenied)
			_, err := l.tryOpen(l.config(l.a, l.b))
			require.EqualError(t, err, "txn: database 2: permission denied")
		})
	}
}

func TestOpenStopsWhenItsContextEnds(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		l.a.hang("Check")
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := Open(ctx, l.config(l.a, l.b))
		require.EqualError(t, err, "txn: database 1: context canceled")
		require.Zero(t, l.b.count("Check"))
	})
}

// TestOpenPreparesEveryDatabaseThatIsUp: each has its registration and its ID range, wherever it
// stands among custom resources and databases that are down.
func TestOpenPreparesEveryDatabaseThatIsUp(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		var all []Database
		var up, down []*stubDB
		for n := 1; n < core.MaxRMs; n += 3 {
			down, up = append(down, newStubDB(n)), append(up, newStubDB(n+2))
			down[n/3].fail("Check", errStubDown)
			all = append(all, down[n/3], NewResource(n+1, memstore.New()), up[n/3])
		}
		l.open(all...)
		for i, db := range up {
			require.Equal(t, []catalog.Registration{{Number: db.number}}, db.registrations)
			require.Equal(t, 1, db.count("CheckRecovery"))
			require.Equal(t, 1, db.count("AddRange"))
			require.Zero(t, down[i].count("Register")+down[i].count("AddRange"))
		}
	})
}

func TestDatabaseIsAdmittedOnceItPassesEveryCheck(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		l.c.fail("Check", errStubDown)
		l.c.fail("CheckRecovery", &rm.UnrecoverableError{Err: errStubDenied})
		client := l.open(l.a, l.b, l.c)
		require.Contains(t, l.logged(), `until it is back" cluster=shop database=3`)
		require.NoError(t, l.begin(client, l.a, l.b).Commit(l.ctx()))
		for _, method := range []string{"Check", "CheckRecovery"} {
			time.Sleep(2 * time.Second)
			_, err := client.Begin(l.ctx(), l.a, l.b, l.c)
			require.ErrorContains(t, err, "database 3 has been unavailable since Open")
			require.False(t, client.databases.isRegistered(3))
			l.c.fail(method, nil)
		}
		time.Sleep(2 * time.Second)
		require.NoError(t, l.begin(client, l.a, l.b, l.c).Commit(l.ctx()))
		require.Equal(t, 1, strings.Count(l.logged(), "database available again"))
	})
}

func TestWrongNumberIsExplained(t *testing.T) {
	const wrong = "database 2: registered as database 3 of cluster"
	const twice = "database 3: same database as number 2"
	for name, servers := range map[string]func() ([]string, bool){
		"last resource": nil, "Paxos Commit": serversRespond,
	} {
		runStubCase(t, name+"/renumbered", func(t *testing.T, l *stubLab) {
			require.NoError(t, l.registry(servers, l.c).admitAll(l.ctx()))
			r := l.registry(servers, l.a, &stubDB{l.c.stubTables, 2})
			require.ErrorContains(t, r.admitAll(l.ctx()), wrong)
			if servers == nil {
				require.Empty(t, l.a.registrations, "its number may be wrong too")
			}
		})
		runStubCase(t, name+"/two numbers", func(t *testing.T, l *stubLab) {
			require.NoError(t, l.registry(servers, l.b).admitAll(l.ctx()))
			r := l.registry(servers, l.a, l.b, &stubDB{l.b.stubTables, 3})
			require.ErrorContains(t, r.admitAll(l.ctx()), twice)
		})
	}
	runStubCase(t, "other errors stay", func(t *testing.T, l *stubLab) {
		l.a.fail("Register", errStubDenied)
		require.ErrorIs(t, l.registry(nil, l.a, l.b).admitAll(l.ctx()), errStubDenied)
	})
}

// TestOnlyUnusedDatabaseIsRejectedForBrokenRecovery: rejecting any other could cause an outage.
func TestOnlyUnusedDatabaseIsRejectedForBrokenRecovery(t *testing.T) {
	const broken = "recovery cannot work"
	noSchema := func(db *stubDB) { db.fail("WriteCatalog", &catalog.NoSchemaError{}) }
	for name, c := range map[string]struct {
		servers    func() ([]string, bool)
		arrange    func(*stubDB)
		isRejected bool
		health     string
	}{
		"new":              {arrange: func(*stubDB) {}, isRejected: true, health: broken},
		"new, has servers": {serversRespond, func(*stubDB) {}, true, broken},
		"registered": {health: broken, arrange: func(db *stubDB) {
			db.registrations = []catalog.Registration{{Number: 1}}
		}},
		"has ID ranges": {health: broken, arrange: func(db *stubDB) {
			db.addRange(stubRangeID, "", 0)
		}},
		"may have ID ranges": {health: broken, arrange: func(db *stubDB) {
			db.fail("ExpiredRanges", errStubDenied)
		}},
		"transient error": {health: "no response", arrange: func(db *stubDB) {
			db.fail("CheckRecovery", errStubDown)
		}},
		"no schema":              {arrange: noSchema, health: errNotChecked.Error()},
		"no schema, has servers": {servers: serversRespond, arrange: noSchema, health: broken},
		"catalog is unreadable": {serversRespond, func(db *stubDB) {
			db.fail("Register", errStubDown)
		}, false, errNotChecked.Error()},
	} {
		runStubCase(t, name, func(t *testing.T, l *stubLab) {
			l.a.fail("CheckRecovery", &rm.UnrecoverableError{Err: errStubDenied})
			c.arrange(l.a)
			r := l.registry(c.servers, l.a, l.b)
			if err := r.admitAll(l.ctx()); c.isRejected {
				require.ErrorContains(t, err, "database 1: "+broken)
			} else {
				require.NoError(t, err)
			}
			_, err := r.health[1].status()
			require.ErrorContains(t, err, c.health)
		})
	}
}

func TestMissingSchemaIsReportedOnce(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		l.a.fail("Register", &catalog.NoSchemaError{})
		r := l.registry(serversRespond, l.a)
		require.NoError(t, r.admitAll(l.ctx()))
		require.NoError(t, r.joinAll(l.ctx()))
		require.Equal(t, 1, strings.Count(l.logged(), "running without a catalog"))
	})
}

func TestFirstRegistrationWaitsForQuorum(t *testing.T) {
	runStubLab(t, func(t *testing.T, l *stubLab) {
		r, quorumAt := l.registry(serversAreSilent, l.a), time.Now().Add(2*time.Second)
		require.NoError(t, r.admitAll(l.ctx()))
		r.servers = func() ([]string, bool) { return []string{"s1"}, time.Now().After(quorumAt) }
		err := r.joinAll(within(t, time.Second))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, catalog.ErrNoQuorum)
		require.Less(t, l.a.count("Register"), 100, "it pauses between attempts")
		require.Empty(t, l.a.registrations)
		require.False(t, r.isRegistered(1))

		require.NoError(t, r.joinAll(l.ctx()))
		require.WithinDuration(t, quorumAt, time.Now(), 100*time.Millisecond)
		require.Equal(t, []catalog.Registration{{Number: 1, Servers: "s1"}}, l.a.registrations)
		require.True(t, r.isRegistered(1))
	})
}

// TestXIDSuffixIsFixedAtAdmission covers invariant T16. Another cluster has the name already.
func TestXIDSuffixIsFixedAtAdmission(t *testing.T) {
	start := func(l *stubLab, servers func() ([]string, bool)) *registry {
		l.a.registrations = []catalog.Registration{
			{Number: 1, Servers: "other"}, {Number: 1, Servers: "s1 s2", Suffix: "k3"},
		}
		r := l.registry(serversAreSilent, l.a, l.b)
		require.NoError(l.t, r.admitAll(l.ctx()))
		r.servers = servers
		require.NoError(l.t, r.joinAll(l.ctx()))
		return r
	}
	runStubCase(t, "at Open", func(t *testing.T, l *stubLab) {
		r := start(l, serversRespond)
		require.Equal(t, []string{"px1_shop.k3_", "pd1_shop_"}, r.recoveryPrefixes(1))
		require.NoError(t, r.register(l.ctx(), 1))
		for text, isOwn := range map[string]bool{
			r.formatXID(stubPaxosTx(), core.FullSet(2), 1): true,
			l.a.xidOf(stubPaxosTx(), core.FullSet(2)):      false,
		} {
			_, ok := r.parseXID(text)
			require.Equal(t, isOwn, ok, text)
		}

		l.a.registrations[1].Suffix = "z9"
		require.ErrorContains(t, r.register(l.ctx(), 1), `is now "z9", not "k3": restart this service`)
		require.Equal(t, "k3", r.namespace(1).Suffix)
		l.a.fail("Register", errStubDenied)
		require.ErrorIs(t, r.register(l.ctx(), 1), errStubDenied)
	})
	runStubCase(t, "after an outage", func(t *testing.T, l *stubLab) {
		l.a.fail("Check", errStubDown)
		r := start(l, serversRespond)
		require.Equal(t, []catalog.Registration{{Number: 2, Servers: "s1 s2"}}, l.b.registrations)
		l.a.fail("Check", nil)
		require.NoError(t, r.admitLate(l.ctx(), 1))
		require.Equal(t, "k3", r.namespace(1).Suffix)
	})
	runStubCase(t, "never later", func(t *testing.T, l *stubLab) {
		r := start(l, serversAreSilent)
		before := r.namespace(1)
		r.servers = serversRespond
		require.NoError(t, r.register(l.ctx(), 1))
		require.Equal(t, before, r.namespace(1))
	})
}
