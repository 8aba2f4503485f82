package txn

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// TestAuditsReceiptsOfEarlierVersions loads the tables for receipts as each released version has
// left them. The audit must keep their losses, raise no other alarm, and find a new loss.
func TestAuditsReceiptsOfEarlierVersions(t *testing.T) {
	t.Parallel()
	if *store != "" {
		t.Run("store", func(t *testing.T) {
			storeReceipts(t, filepath.Join("testdata/stored", *store, "receipts"))
		})
	}
	dirs, err := filepath.Glob("testdata/stored/*/receipts")
	require.NoError(t, err)
	require.NotEmpty(t, dirs)
	for _, dir := range dirs {
		t.Run(filepath.Base(filepath.Dir(dir)), func(t *testing.T) {
			c, a, b := storedAccounts(t)
			for _, db := range []*account{a, b} {
				script, err := os.ReadFile(scriptFile(dir, db.subject))
				require.NoError(t, err)
				require.NoError(t, db.server.RunScript(script))
			}
			d := openAudited(t, c, a, b)
			for range 2 { // the second time, the stored receipts have expired
				d.requireAudit(t, 2)
				for _, db := range []*account{a, b} {
					require.Equal(t, []string{"lost", "repaired"},
						db.column(t, "select note from paxoscommit.lost order by repaired"))
				}
			}
			a.admin(t, "delete from paxoscommit.receipt where tx = '"+d.commitNotes(t, "")[0]+"'")
			d.requireAudit(t, 3)
			b.admin(t, "truncate paxoscommit.receipt")
			_, err := d.Audit(limited(t))
			require.ErrorContains(t, err, "was emptied", "the tables have got their anchor")
		})
	}
}

func storedAccounts(t *testing.T) (c *cluster, a, b *account) {
	c, a, b = newAccounts(t, "mysql", prepares)
	require.Equal(t, testdb.PostgreSQL, b.kind)
	c.name = "shop"
	return c, a, b
}

// storeReceipts leaves in each database receipts, cursors, an expiry mark, a loss and a repaired
// loss. They are years old, so that the test does the same on every day.
func storeReceipts(t *testing.T, dir string) {
	const year = 365 * 24 * time.Hour
	c, a, b := storedAccounts(t)
	d := openAudited(t, c, a, b)
	d.commitNotes(t, "expired")
	d.ageReceipts(t, 6*year)
	d.requireAudit(t, 0)
	for _, db := range []*account{a, b} {
		ids := d.commitNotes(t, "kept", "lost", "repaired")
		db.admin(t, fmt.Sprintf("delete from paxoscommit.receipt where tx in ('%s', '%s')",
			ids[1], ids[2]))
	}
	d.ageReceipts(t, 5*year)
	withoutRetention := c.open(longTimeouts,
		a.connect(t, 1, a.url()).Database, b.connect(t, 2, b.url()).Database)
	_, err := withoutRetention.Audit(limited(t))
	require.NoError(t, err)

	require.NoDirExists(t, dir, "stored data is never replaced")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	for _, db := range []*account{a, b} {
		db.admin(t, "update paxoscommit.lost set repaired = true where note = 'repaired'")
		script, err := db.server.Dump("paxoscommit")
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(scriptFile(dir, db.subject), script, 0o666))
	}
}
