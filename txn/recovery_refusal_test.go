package txn

import (
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/mysql"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/rules"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// plantOrphan leaves a young branch in database 1, of a committed transaction over 1 and 2.
func (l *scriptLab) plantOrphan(seq int) scriptTx {
	x := foreignTx(0, seq)
	if len(l.servers) == 0 {
		x = foreignLastResourceTx(seq)
		l.db(2).addRange(foreignRange, "", 0)
		l.db(2).decide(x.id, core.Committed)
	}
	l.decideAll(core.Committed, x)
	l.db(1).plant(0, l.db(1).xidOf(x))
	return x
}

// addNewDatabase adds a database 3 that the cluster has not used.
func (l *scriptLab) addNewDatabase() *ruledDB {
	db := &ruledDB{scriptDB: l.newDB(3)}
	l.dbs, l.all = append(l.dbs, db.scriptDB), append(l.all, db)
	return db
}

func TestRefusedOpenRecoversFirst(t *testing.T) {
	denied := &rm.UnrecoverableError{Err: errScript, Remedy: "grant it"}
	for name, cause := range map[string]func(*scriptLab){
		"unsafe setting": func(l *scriptLab) { l.withSetting("online-alter").isViolated.Store(true) },
		"no sync":        func(l *scriptLab) { l.withSetting(rules.Durability).isViolated.Store(true) },
		"no schema": func(l *scriptLab) {
			l.db(1).fail("Register", &catalog.NoSchemaError{})
			l.db(1).fail("AddRange", &catalog.NoSchemaError{})
		},
		"no privilege":       func(l *scriptLab) { l.db(2).fail("CheckRecovery", denied) },
		"new, unsafe table":  func(l *scriptLab) { l.addNewDatabase().isViolated.Store(true) },
		"new, fatal setting": func(l *scriptLab) { l.addNewDatabase().fail("Check", errScript) },
		"new, no privilege":  func(l *scriptLab) { l.addNewDatabase().fail("CheckRecovery", denied) },
	} {
		t.Run(name, func(t *testing.T) {
			runInBothModes(t, func(t *testing.T, l *scriptLab) {
				l.open()
				l.abandon()
				cause(l)
				l.db(1).plant(0, "not ours")
				l.reset()
				refusal := l.tryOpen(strict())
				require.Error(t, refusal)
				require.Less(t, l.elapsed(), time.Second, "without orphans it does not wait")

				var orphans []scriptTx
				for seq := range 3 * openBranches {
					orphans = append(orphans, l.plantOrphan(1+seq))
				}
				require.EqualError(t, l.tryOpen(strict()), refusal.Error())
				for _, x := range orphans {
					require.Equal(t, core.Committed, l.db(1).state(x))
				}
				require.Less(t, l.elapsed(), 2*scriptGrace)
				require.Zero(t, l.log.count("run doubts finish"))
				for _, db := range l.dbs[2:] {
					require.Empty(t, db.registrations, "it is still new")
				}
			})
		})
	}
}

func TestRefusedOpenRecoversBesideUnusableParticipant(t *testing.T) {
	runScriptLab(t, scriptSetup{servers: 3, databases: []int{1, 2}}, func(t *testing.T, l *scriptLab) {
		x := l.plantOrphan(1)
		l.db(2).fail("Check", errScript)
		require.ErrorIs(t, l.tryOpen(), errScript)
		require.Equal(t, core.Committed, l.db(1).state(x))
	})
}

// The address of the orphan's last resource leads to another database.
func TestRefusedOpenDoesNotRegisterNewParticipant(t *testing.T) {
	runInBothModes(t, func(t *testing.T, l *scriptLab) {
		l.plantOrphan(1)
		fresh := &ruledDB{scriptDB: l.newDB(2)}
		fresh.isViolated.Store(true)
		l.all[1] = fresh
		for range 2 {
			require.ErrorContains(t, l.tryOpen(strict()), "database 2: rule")
		}
	})
}

// The new database holds a branch of another cluster, whose name begins with this one's.
func TestRefusedOpenIgnoresBranchOfOtherCluster(t *testing.T) {
	runInBothModes(t, func(t *testing.T, l *scriptLab) {
		db, x := l.addNewDatabase(), foreignTx(0, 1)
		db.isViolated.Store(true)
		db.plant(0, xid.Namespace{Cluster: scriptCluster + "2"}.Format(x.id, core.SetOf(1, 3), 3))
		for range 2 {
			require.ErrorContains(t, l.tryOpen(strict()), "database 3: rule")
		}
	})
}

// The replica has the ID range, and lacks the decision.
func TestRefusedOpenLeavesReplicaAlone(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		replica := &ruledDB{scriptDB: l.db(2), isSetting: true, name: mysql.ReplicaRule}
		l.all[1] = replica
		replica.isViolated.Store(true)
		replica.addRange(foreignRange, "", 0)
		x := foreignLastResourceTx(1)
		l.db(1).plant(time.Hour, l.db(1).xidOf(x))
		require.ErrorContains(t, l.tryOpen(), "database 2: rule writable-replica")
		require.Equal(t, 1, l.log.count("run doubts finish"))

		// Another database fails Open before it has come to that rule.
		l.addNewDatabase().fail("Check", errScript)
		require.ErrorIs(t, l.tryOpen(), errScript)
		require.Equal(t, core.Prepared, l.db(1).state(x))
		require.Zero(t, replica.count("Register")+replica.count("AddRange")+replica.count("Decision"))
		require.Less(t, l.elapsed(), time.Second, "it awaits no branch that it cannot recover")
	})
}

func TestRefusedOpenWaitsOnlyWhileRecoveryProgresses(t *testing.T) {
	runScriptLab(t, withDatabases(1, 2), func(t *testing.T, l *scriptLab) {
		l.withSetting(rules.Durability).isViolated.Store(true)
		for seq := range 30 {
			l.plantOrphan(1 + seq)
		}
		l.db(1).on("Resolve", needs(time.Second))
		require.Error(t, l.openWithin(time.Hour))
		require.Empty(t, l.db(1).prepared())
		require.Zero(t, l.log.count("run doubts finish"))

		l.plantOrphan(99)
		l.db(1).fail("Resolve", errScript)
		l.reset()
		require.ErrorContains(t, l.openWithin(time.Hour), "rule durable-commits")
		require.Less(t, l.elapsed(), 30*time.Second)
		require.Equal(t, 1, l.log.count("run doubts finish"))
		l.reset()
		require.ErrorContains(t, l.openWithin(3*time.Second), "rule durable-commits")
		require.Less(t, l.elapsed(), 3*time.Second)
	})
}
