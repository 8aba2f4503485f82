package txn

import (
	"context"
	"fmt"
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
		runScriptCase(t, name, scriptSetup{}, func(t *testing.T, l *scriptLab) {
			r := l.registry(c.servers, l.all[:len(c.want)]...)
			r.config.LockTimeout = c.lockTimeout
			require.NoError(t, r.admitAll(limited(t)))
			require.Equal(t, c.want, []rm.Role{l.db(1).role, l.db(2).role}[:len(c.want)])
		})
	}
}

func TestOpenNamesEveryUnusableDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		errs [3]error
		want string
	}{
		"one is rejected": {[3]error{nil, errScript, nil}, "txn: database 2: injected failure"},
		"two are rejected": {
			[3]error{errScript, errScriptDown, errScript},
			"txn: database 1: injected failure\ndatabase 3: injected failure",
		},
		"all are down": {
			[3]error{errScriptDown, errScriptDown, errScriptDown},
			fmt.Sprintf("txn: database 1: %v\ndatabase 2: %[1]v\ndatabase 3: %[1]v", errScriptDown),
		},
	} {
		runScriptCase(t, name, scriptSetup{}, func(t *testing.T, l *scriptLab) {
			for i, db := range l.dbs {
				db.fail("Check", c.errs[i])
			}
			require.EqualError(t, l.tryOpen(), c.want)
			for _, db := range l.dbs {
				require.Empty(t, db.registrations, "the operator may still change the numbers")
			}
		})
	}
}

func TestOpenReportsFailedWrite(t *testing.T) {
	for _, method := range []string{"Register", "WriteCatalog", "AddRange"} {
		runScriptCase(t, method, scriptSetup{}, func(t *testing.T, l *scriptLab) {
			l.db(2).fail(method, errScript)
			require.EqualError(t, l.tryOpen(l.only(1, 2)), "txn: database 2: injected failure")
		})
	}
}

func TestOpenStopsWhenItsContextEnds(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.db(1).on("Check", hangs)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		_, err := Open(ctx, l.config())
		require.EqualError(t, err, "txn: database 1: context canceled")
		require.Zero(t, l.db(2).count("Register"))
	})
}

// TestOpenPreparesEveryDatabaseThatIsUp: each has its registration and its ID range, wherever it
// stands among custom resources and databases that are down.
func TestOpenPreparesEveryDatabaseThatIsUp(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.all = nil
		var up, down []*scriptDB
		for n := 1; n < core.MaxRMs; n += 3 {
			down, up = append(down, l.newDB(n)), append(up, l.newDB(n+2))
			down[n/3].fail("Check", errScriptDown)
			l.all = append(l.all, down[n/3], NewResource(n+1, memstore.New()), up[n/3])
		}
		require.NoError(t, l.tryOpen())
		for i, db := range up {
			require.Equal(t, []catalog.Registration{{Number: db.number}}, db.registrations)
			require.Equal(t, 1, db.count("CheckRecovery"))
			require.Equal(t, 1, db.count("AddRange"))
			require.Zero(t, down[i].count("Register")+down[i].count("AddRange"))
		}
	})
}

func TestDatabaseIsAdmittedOnceItPassesEveryCheck(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.db(3).fail("Check", errScriptDown)
		l.db(3).fail("CheckRecovery", &rm.UnrecoverableError{Err: errScript})
		client := l.open()
		require.Contains(t, l.log.String(), `until it is back" cluster=shop database=3`)
		require.NoError(t, l.begin(1, 2).Commit(limited(t)))
		for _, method := range []string{"Check", "CheckRecovery"} {
			time.Sleep(2 * time.Second)
			_, err := client.Begin(limited(t), l.db(1), l.db(2), l.db(3))
			require.ErrorContains(t, err, "database 3 has been unavailable since Open")
			require.False(t, client.databases.isRegistered(3))
			l.db(3).fail(method, nil)
		}
		time.Sleep(2 * time.Second)
		require.NoError(t, l.begin(1, 2, 3).Commit(limited(t)))
		require.Equal(t, 1, l.log.count("database available again"))
	})
}

func TestOutcomeWaitsUntilLastResourceIsAdmitted(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		x := foreignLastResourceTx(1)
		l.db(2).decide(x.id, core.Committed)
		l.db(2).fail("Check", errScriptDown)
		client := l.open()
		ctx, cancel := context.WithTimeout(t.Context(), 2*client.config.Grace)
		defer cancel()
		err := client.Outcome(ctx, x.String())
		require.ErrorAs(t, err, new(*UnknownError))
		require.ErrorContains(t, err, "database 2 has been unavailable since Open")
		require.Zero(t, l.db(2).count("Decision"))

		l.db(2).fail("Check", nil)
		require.NoError(t, client.Outcome(limited(t), x.String()))
	})
}

func TestWrongNumberIsExplained(t *testing.T) {
	const wrong = "database 2: registered as database 3 of cluster"
	const twice = "database 3: same database as number 2"
	for name, servers := range map[string]func() ([]string, bool){
		"last resource": nil, "Paxos Commit": serversRespond,
	} {
		runScriptCase(t, name+"/renumbered", scriptSetup{}, func(t *testing.T, l *scriptLab) {
			require.NoError(t, l.registry(servers, l.db(3)).admitAll(limited(t)))
			r := l.registry(servers, l.db(1), l.db(3).renumbered(2))
			require.ErrorContains(t, r.admitAll(limited(t)), wrong)
			if servers == nil {
				require.Empty(t, l.db(1).registrations, "its number may be wrong too")
			}
		})
		runScriptCase(t, name+"/two numbers", scriptSetup{}, func(t *testing.T, l *scriptLab) {
			require.NoError(t, l.registry(servers, l.db(2)).admitAll(limited(t)))
			r := l.registry(servers, l.db(1), l.db(2), l.db(2).renumbered(3))
			require.ErrorContains(t, r.admitAll(limited(t)), twice)
		})
	}
	runScriptCase(t, "other errors stay", scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.db(1).fail("Register", errScript)
		require.ErrorIs(t, l.registry(nil, l.db(1), l.db(2)).admitAll(limited(t)), errScript)
	})
}

// TestOnlyUnusedDatabaseIsRejectedForBrokenRecovery: rejecting any other could cause an outage.
func TestOnlyUnusedDatabaseIsRejectedForBrokenRecovery(t *testing.T) {
	const broken = "recovery cannot work"
	noSchema := func(db *scriptDB) { db.fail("WriteCatalog", &catalog.NoSchemaError{}) }
	for name, c := range map[string]struct {
		servers    func() ([]string, bool)
		arrange    func(*scriptDB)
		isRejected bool
		health     string
	}{
		"new":              {arrange: func(*scriptDB) {}, isRejected: true, health: broken},
		"new, has servers": {serversRespond, func(*scriptDB) {}, true, broken},
		"registered": {health: broken, arrange: func(db *scriptDB) {
			db.registrations = []catalog.Registration{{Number: 1}}
		}},
		"has ID ranges": {health: broken, arrange: func(db *scriptDB) {
			db.addRange(foreignRange, "", 0)
		}},
		"may have ID ranges": {health: broken, arrange: func(db *scriptDB) {
			db.fail("ExpiredRanges", errScript)
		}},
		"transient error": {health: "no response", arrange: func(db *scriptDB) {
			db.fail("CheckRecovery", errScriptDown)
		}},
		"no schema":              {arrange: noSchema, health: errNotChecked.Error()},
		"no schema, has servers": {servers: serversRespond, arrange: noSchema, health: broken},
		"catalog is unreadable": {serversRespond, func(db *scriptDB) {
			db.fail("Register", errScriptDown)
		}, false, errNotChecked.Error()},
	} {
		runScriptCase(t, name, scriptSetup{}, func(t *testing.T, l *scriptLab) {
			l.db(1).fail("CheckRecovery", &rm.UnrecoverableError{Err: errScript})
			c.arrange(l.db(1))
			r := l.registry(c.servers, l.db(1), l.db(2))
			if err := r.admitAll(limited(t)); c.isRejected {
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
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.db(1).fail("Register", &catalog.NoSchemaError{})
		r := l.registry(serversRespond, l.db(1))
		require.NoError(t, r.admitAll(limited(t)))
		require.NoError(t, r.joinAll(limited(t)))
		require.Equal(t, 1, l.log.count("running without a catalog"))
	})
}

// TestIdentityIsCheckedAgainAfterPrivilegeReturns: MariaDB reports a revoked privilege like a
// missing schema.
func TestIdentityIsCheckedAgainAfterPrivilegeReturns(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		client := l.open()
		l.db(1).fail("Register", &catalog.NoSchemaError{})
		l.sleep(20 * time.Second)
		require.Equal(t, 1, l.log.count("running without a catalog"))
		l.db(1).fail("Register", nil)
		l.locked(func() { l.db(1).databaseID = "other" })
		l.sleep(20 * time.Second)
		require.ErrorContains(t, client.DatabaseStats()[0].Err, "another database than before")
	})
}

func TestFirstRegistrationWaitsForQuorum(t *testing.T) {
	runScriptLab(t, scriptSetup{}, func(t *testing.T, l *scriptLab) {
		r, quorumAt := l.registry(serversAreSilent, l.db(1)), time.Now().Add(2*time.Second)
		require.NoError(t, r.admitAll(limited(t)))
		r.servers = func() ([]string, bool) { return []string{"s1"}, time.Now().After(quorumAt) }
		err := r.joinAll(within(t, time.Second))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorIs(t, err, catalog.ErrNoQuorum)
		require.Less(t, l.db(1).count("Register"), 100, "it pauses between attempts")
		require.Empty(t, l.db(1).registrations)
		require.False(t, r.isRegistered(1))

		require.NoError(t, r.joinAll(limited(t)))
		require.WithinDuration(t, quorumAt, time.Now(), 100*time.Millisecond)
		require.Equal(t, []catalog.Registration{{Number: 1, Servers: "s1"}}, l.db(1).registrations)
		require.True(t, r.isRegistered(1))
	})
}

// TestXIDSuffixIsFixedAtAdmission covers invariant T16. Another cluster has the name already.
func TestXIDSuffixIsFixedAtAdmission(t *testing.T) {
	start := func(l *scriptLab, servers func() ([]string, bool)) *registry {
		l.db(1).registrations = []catalog.Registration{
			{Number: 1, Servers: "other"}, {Number: 1, Servers: "s1 s2", Suffix: "k3"},
		}
		r := l.registry(serversAreSilent, l.db(1), l.db(2))
		require.NoError(l.t, r.admitAll(limited(l.t)))
		r.servers = servers
		require.NoError(l.t, r.joinAll(limited(l.t)))
		return r
	}
	runScriptCase(t, "at Open", scriptSetup{}, func(t *testing.T, l *scriptLab) {
		r := start(l, serversRespond)
		require.Equal(t, []string{"px1_shop.k3_", "pd1_shop_"}, r.recoveryPrefixes(1))
		require.NoError(t, r.register(limited(t), 1))
		x := foreignTx(1, 1)
		for text, isOwn := range map[string]bool{
			r.formatXID(x.id, x.participants, 1): true,
			l.db(1).xidOf(x):                     false,
		} {
			_, ok := r.parseXID(text)
			require.Equal(t, isOwn, ok, text)
		}

		l.db(1).registrations[1].Suffix = "z9"
		require.ErrorContains(t, r.register(limited(t), 1),
			`is now "z9", not "k3": restart this service`)
		require.Equal(t, "k3", r.namespace(1).Suffix)
		l.db(1).fail("Register", errScript)
		require.ErrorIs(t, r.register(limited(t), 1), errScript)
	})
	runScriptCase(t, "after an outage", scriptSetup{}, func(t *testing.T, l *scriptLab) {
		l.db(1).fail("Check", errScriptDown)
		r := start(l, serversRespond)
		require.Equal(t, []catalog.Registration{{Number: 2, Servers: "s1 s2"}}, l.db(2).registrations)
		l.db(1).fail("Check", nil)
		require.NoError(t, r.admitLate(limited(t), 1))
		require.Equal(t, "k3", r.namespace(1).Suffix)
	})
	runScriptCase(t, "never later", scriptSetup{}, func(t *testing.T, l *scriptLab) {
		r := start(l, serversAreSilent)
		before := r.namespace(1)
		r.servers = serversRespond
		require.NoError(t, r.register(limited(t), 1))
		require.Equal(t, before, r.namespace(1))
	})
}
