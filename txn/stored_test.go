package txn

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

var store = flag.String("store", "", "add what this version stores to testdata/stored/VERSION")

// A crash is the point at which a service is killed during a transfer of 1. Both branches of a
// Paxos Commit transaction are prepared then, or the first of a last-resource transaction.
type crash struct {
	name, stage string
	hasServers  bool
	prefix      string // of the XIDs
	prepared    int    // number of branches
	want        int    // what recovery leaves in the first database
}

var crashes = []crash{
	{"undecided", "decide", false, "pd1_", 1, 0},
	{"decided", "decided", false, "pd1_", 1, 1},
	{"chosen", "finish", true, "px1_", 2, 1},
}

// TestRecoversBranchesOfEarlierVersions restores what a crashed service of each released version
// has left: the schema paxoscommit, the prepared branches, and the servers' data directories.
// Recovery must reach the outcome that the version had decided, and new transactions must commit.
// With -short, each version gets one crash, in rotation.
func TestRecoversBranchesOfEarlierVersions(t *testing.T) {
	t.Parallel()
	for _, kinds := range [][2]testdb.Kind{
		{testdb.PostgreSQL, testdb.MariaDB}, {testdb.MariaDB, testdb.PostgreSQL},
	} {
		for turn, c := range crashes {
			name := strings.ToLower(fmt.Sprintf("%s-%s-%s", kinds[0], kinds[1], c.name))
			if *store != "" {
				t.Run("store/"+name, func(t *testing.T) {
					c.store(t, kinds, filepath.Join("testdata/stored", *store, name))
				})
			}
			for _, dir := range storedCases(t, name, turn, len(crashes)) {
				t.Run(filepath.Base(filepath.Dir(dir))+"/"+name, func(t *testing.T) {
					t.Parallel()
					c.recover(t, kinds, dir)
				})
			}
		}
	}
}

// storedCases returns the directory of a case for each version that has stored it. With -short, it
// returns every nth, so that n cases with different turns share the versions.
func storedCases(t *testing.T, name string, turn, n int) (selected []string) {
	t.Helper()
	dirs, err := filepath.Glob("testdata/stored/*/" + name)
	require.NoError(t, err)
	for i, dir := range dirs {
		if !testing.Short() || i%n == turn {
			selected = append(selected, dir)
		}
	}
	require.NotEmpty(t, selected, name)
	return selected
}

// storedCluster returns two empty databases, and a cluster whose servers have not started.
func storedCluster(t *testing.T, kinds [2]testdb.Kind) (*cluster, []*subject) {
	a, b := newSubject(t, kinds[0], "1"), newSubject(t, kinds[1], "2")
	b.call(2)
	if kinds[0] == testdb.MariaDB { // XIDs have the numbers in hexadecimal
		a.call(10)
		b.call(17)
	}
	c := withoutServers(t)
	c.name = "shop"
	return c, []*subject{a, b}
}

func (c crash) recover(t *testing.T, kinds [2]testdb.Kind, dir string) {
	cluster, dbs := storedCluster(t, kinds)
	var xids []string
	for _, db := range dbs {
		script, err := os.ReadFile(scriptFile(dir, db))
		require.NoError(t, err)
		require.NoError(t, db.server.RunScript(script))
		if !c.hasServers { // Open would delete a decision of over a day ago before Outcome reads it
			_, err = db.direct.ExecContext(limited(t), "update paxoscommit.source set begun = now()")
			require.NoError(t, err)
		}
		xids = append(xids, preparedXIDs(t, db)...)
	}
	require.Len(t, xids, c.prepared)
	require.Contains(t, xids[0], c.prefix+"shop")
	if c.hasServers {
		require.NoError(t, os.CopyFS(cluster.data, os.DirFS(filepath.Join(dir, "servers"))))
		cluster.startAll()
	}
	a, b := dbs[0], dbs[1]
	recovering := cluster.open(nil, a.Database, b.Database)
	require.Equal(t, c.want, settled(t, cluster, a, b))

	fields := strings.Split(xids[0], "_")
	outcome := recovering.Outcome(limited(t), fields[2]+"_"+fields[3])
	require.ErrorIs(t, outcome, []error{ErrAborted, nil}[c.want])
	require.NoError(t, recovering.Close(limited(t)))

	client := cluster.open(longTimeouts, a.Database, b.Database)
	require.NoError(t, begin(t, client, 1, 10, a, b).Commit(limited(t)))
	require.Equal(t, c.want+10, settled(t, cluster, a, b))
}

// store kills a service of this version, and writes what it leaves into dir. A dump omits prepared
// transactions, so each script ends by preparing the branch again, under the XID that it had.
func (c crash) store(t *testing.T, kinds [2]testdb.Kind, dir string) {
	cluster, dbs := storedCluster(t, kinds)
	if c.hasServers {
		cluster.startAll()
	}
	// An earlier cluster of this name would put a suffix into the XIDs.
	if c.hasServers && kinds[0] == testdb.MariaDB {
		earlier := withoutServers(t)
		earlier.name = cluster.name
		earlier.startAll()
		require.NoError(t, earlier.open(nil, dbs[0].Database, dbs[1].Database).Close(limited(t)))
	}
	cluster.crashService(t, c.stage, 1, dbs...)
	require.NoDirExists(t, dir, "stored data is never replaced")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	if c.hasServers {
		require.NoError(t, os.CopyFS(filepath.Join(dir, "servers"), os.DirFS(cluster.data)))
	}
	for i, db := range dbs {
		script, err := db.server.Dump("paxoscommit")
		require.NoError(t, err)
		update := "update %s.things set n = %d where id = 1;\n"
		prepare := "begin;\n%[2]sprepare transaction '%[1]s';\n"
		schema := "public"
		if db.kind == testdb.MariaDB {
			prepare, schema = "xa start '%[1]s';\n%[2]sxa end '%[1]s';\nxa prepare '%[1]s';\n", "mysql"
		}
		script = fmt.Appendf(script, update, schema, db.sum(t))
		for _, xid := range preparedXIDs(t, db) {
			script = fmt.Appendf(script, prepare, xid, fmt.Sprintf(update, schema, 1-2*i))
		}
		require.NoError(t, os.WriteFile(scriptFile(dir, db), script, 0o666))
	}
	cluster.open(nil, dbs[0].Database, dbs[1].Database)
	require.Equal(t, c.want, settled(t, cluster, dbs[0], dbs[1]), "this version's own outcome")
}

func scriptFile(dir string, db *subject) string {
	return filepath.Join(dir, strings.ToLower(db.kind.String())+".sql")
}

func preparedXIDs(t *testing.T, db *subject) []string {
	t.Helper()
	xids, err := preparedIn(limited(t), db.kind, db.direct)
	require.NoError(t, err)
	return xids
}
