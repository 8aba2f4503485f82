package txn

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// TestAuditsReceiptsOfEarlierVersions loads the tables for receipts as each released version has
// left them. The audit must keep their losses, raise no other alarm, and find a new loss.
func TestAuditsReceiptsOfEarlierVersions(t *testing.T) {
	t.Parallel()
	runOnStoredTables(t, "receipts", leaveReceipts, func(t *testing.T, d *duo) {
		for range 2 { // the second time, the stored receipts have expired
			d.requireAudit(t, 2)
			for _, db := range []*account{d.a, d.b} {
				require.Equal(t, []string{"lost", "repaired"},
					db.column(t, "select note from paxoscommit.lost order by repaired"))
			}
		}
		d.a.admin(t, "delete from paxoscommit.receipt where tx = '"+d.commitNotes(t, "")[0]+"'")
		d.requireAudit(t, 3)
		d.b.admin(t, "truncate paxoscommit.receipt")
		_, err := d.Audit(limited(t))
		require.ErrorContains(t, err, "was emptied", "the tables have got their anchor")
	})
}

// Tombstones, the rows "unknown-" and an operator's anchor keep their meaning.
func TestAuditsSpecialRowsOfEarlierVersions(t *testing.T) {
	t.Parallel()
	runOnStoredTables(t, "receipts-withdrawn", leaveTombstones, func(t *testing.T, d *duo) {
		d = d.withoutRetention(t)
		d.requireAudit(t, 1)
		require.Empty(t, d.a.unrepaired(t))
		require.Contains(t, d.b.unrepaired(t), "is lost here, and was repaired")

		d.b.admin(t, "insert into paxoscommit.receipt select * from paxoscommit.dump")
		d.requireAudit(t, 1)
		require.Equal(t, "withdrawn", d.a.unrepaired(t))
		require.Empty(t, d.b.column(t, "select tx from paxoscommit.lost"))
	})
	runOnStoredTables(t, "receipts-emptied", leaveEmptiedTable, func(t *testing.T, d *duo) {
		d.a.admin(t, "delete from paxoscommit.audit"+notAnchor) // the audit reads all receipts again
		d.requireAudit(t, 2)
		require.NotContains(t, d.a.unrepaired(t), "intact")
		require.Contains(t, d.b.unrepaired(t), "was emptied in database 1")
	})
}

// runOnStoredTables runs check on the tables that each version has stored under a name. With -store
// it first stores those that fill leaves.
func runOnStoredTables(t *testing.T, name string, fill, check func(*testing.T, *duo)) {
	if *store != "" {
		t.Run("store "+name, func(t *testing.T) {
			dir := filepath.Join("testdata/stored", *store, name)
			require.NoDirExists(t, dir, "stored data is never replaced")
			c, a, b := storedAccounts(t)
			fill(t, openAudited(t, c, a, b))
			require.NoError(t, os.MkdirAll(dir, 0o755))
			for _, db := range []*account{a, b} {
				script, err := db.server.Dump("paxoscommit")
				require.NoError(t, err)
				require.NoError(t, os.WriteFile(scriptFile(dir, db.subject), script, 0o666))
			}
		})
	}
	cases := []string{"receipts", "receipts-withdrawn", "receipts-emptied"}
	for _, dir := range storedCases(t, name, slices.Index(cases, name), len(cases)) {
		t.Run(filepath.Base(filepath.Dir(dir))+" "+name, func(t *testing.T) {
			c, a, b := storedAccounts(t)
			for _, db := range []*account{a, b} {
				script, err := os.ReadFile(scriptFile(dir, db.subject))
				require.NoError(t, err)
				require.NoError(t, db.server.RunScript(script))
			}
			check(t, openAudited(t, c, a, b))
		})
	}
}

func storedAccounts(t *testing.T) (c *cluster, a, b *account) {
	c, a, b = newAccounts(t, "mysql", prepares)
	require.Equal(t, testdb.PostgreSQL, b.kind)
	c.name = "shop"
	return c, a, b
}

// withoutRetention returns another client, whose audits delete no receipts.
func (d *duo) withoutRetention(t *testing.T) *duo {
	a, b := d.a.connect(t, 1, d.a.url()), d.b.connect(t, 2, d.b.url())
	both := []Database{a.Database, b.Database}
	return &duo{d.cluster.open(longTimeouts, both...), d.cluster, a, b, both}
}

// storedAge is the age of the stored receipts, so that the tests do the same on every day.
const storedAge = 5 * 365 * 24 * time.Hour

const repairByNote = "update paxoscommit.lost set repaired = true where note = 'repaired'"

// leaveReceipts leaves in each database receipts, cursors, an expiry mark, a loss and a repaired
// loss.
func leaveReceipts(t *testing.T, d *duo) {
	d.commitNotes(t, "expired")
	d.ageReceipts(t, 2*storedAge)
	d.requireAudit(t, 0)
	for _, db := range []*account{d.a, d.b} {
		ids := d.commitNotes(t, "kept", "lost", "repaired")
		db.admin(t, fmt.Sprintf("delete from paxoscommit.receipt where tx in ('%s', '%s')",
			ids[1], ids[2]))
	}
	d.ageReceipts(t, storedAge)
	d.withoutRetention(t).requireAudit(t, 4)
	d.a.admin(t, repairByNote)
	d.b.admin(t, repairByNote)
}

// leaveTombstones lets both databases lose two transactions, of which one is repaired in between.
// The table dump keeps the receipts of the second database.
func leaveTombstones(t *testing.T, d *duo) {
	d.commitNotes(t, "withdrawn", "repaired")
	d.ageReceipts(t, storedAge)
	d = d.withoutRetention(t)
	d.a.loseReceipts(t)
	d.requireAudit(t, 2)
	d.a.admin(t, repairByNote)
	d.b.admin(t, "create table paxoscommit.dump as select * from paxoscommit.receipt"+notAnchor)
	d.b.loseReceipts(t)
	d.requireAudit(t, 1)
}

// leaveEmptiedTable gives up the receipts of the first database.
func leaveEmptiedTable(t *testing.T, d *duo) {
	d.commitNotes(t, "intact")
	d.ageReceipts(t, storedAge)
	d.a.admin(t, "truncate paxoscommit.receipt")
	d.a.admin(t, giveUpReceiptsSQL...)
	d.withoutRetention(t).requireAudit(t, 2)
}
