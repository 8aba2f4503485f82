package txn

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/slowtest"

	"github.com/stretchr/testify/require"
)

// A remedy is the section of audit-errors.md whose heading quotes an error of the audit.
type remedy struct{ heading, text string }

func readRemedy(t *testing.T, heading string) remedy {
	slowtest.Mark(t, readsManual)
	page, err := os.ReadFile("../docs/operations/audit-errors.md")
	require.NoError(t, err)
	_, rest, ok := strings.Cut(string(page), "\n### `"+heading+"`\n")
	require.True(t, ok, heading)
	text, _, _ := strings.Cut(rest, "\n##")
	return remedy{heading, text}
}

// scripts returns the blocks of SQL, in the order of the page.
func (r remedy) scripts(t *testing.T, want int) (scripts []string) {
	sql := regexp.MustCompile("(?s)```sql\n(.*?)```")
	for _, block := range sql.FindAllStringSubmatch(r.text, -1) {
		scripts = append(scripts, block[1])
	}
	require.Len(t, scripts, want)
	return scripts
}

// requireApplies requires that the audit's error leads to this section, and returns its text.
func (r remedy) requireApplies(t *testing.T, d *duo) string {
	t.Helper()
	_, err := d.Audit(limited(t))
	require.ErrorContains(t, err, r.heading)
	return err.Error()
}

// runScript runs statements in one session, as an operator does.
func (a *account) runScript(t *testing.T, script string) {
	t.Helper()
	session, err := a.direct.Conn(limited(t))
	require.NoError(t, err)
	defer session.Close()
	for statement := range strings.SplitSeq(strings.TrimSuffix(strings.TrimSpace(script), ";"), ";") {
		_, err := session.ExecContext(limited(t), statement)
		require.NoError(t, err, statement)
	}
}

func (d *duo) deleteFromAuditTables(t *testing.T, where string) {
	for _, table := range []string{"receipt", "audit", "lost"} {
		d.a.admin(t, "delete from paxoscommit."+table+" "+where)
		d.b.admin(t, "delete from paxoscommit."+table+" "+where)
	}
}

// After each remedy, the audit must complete, and must still find a loss.
func TestManualsRemediesRestoreAudit(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, readsManual)
	forDrivers(t, []string{"pgxpool", "mysql"}, func(t *testing.T, driver string) {
		for heading, follow := range map[string]func(*testing.T, *duo, remedy){
			"was emptied, or not copied":        followRemedyForEmptiedTable,
			"newer than the rest of the schema": followRemediesForNewerTables,
			"with another ID":                   followRemedyForAnotherID,
			"its clock has gone back":           followRemedyForClock,
		} {
			t.Run(heading, func(t *testing.T) {
				d := newAudited(t, driver, prepares)
				d.commitNotes(t, "earlier")
				d.requireAudit(t, 0)
				follow(t, d, readRemedy(t, heading))
				d.requireAudit(t, 0)

				id := d.commitNotes(t, "lost")[0]
				d.a.admin(t, "delete from paxoscommit.receipt where tx = '"+id+"'")
				d.requireAudit(t, 1)
				require.Equal(t, "lost", d.a.unrepaired(t))
			})
		}
	})
}

func followRemedyForEmptiedTable(t *testing.T, d *duo, r remedy) {
	for _, table := range []string{"audit", "receipt"} {
		d.commitNotes(t, "intact")
		d.a.admin(t, "truncate paxoscommit."+table)
		r.requireApplies(t, d)

		d.a.runScript(t, r.scripts(t, 1)[0])
		_, err := d.Audit(limited(t))
		require.NoError(t, err)
		require.Contains(t, d.b.unrepaired(t), "was emptied in database 1")
		const resolve = "update paxoscommit.lost set repaired = true where tx like 'unknown-%'"
		d.a.admin(t, resolve)
		d.b.admin(t, resolve)
		d.requireAudit(t, 0)
	}
}

// The script that deletes nothing comes first, for the operator who has restored nothing.
func followRemediesForNewerTables(t *testing.T, d *duo, r remedy) {
	scripts := r.scripts(t, 2)
	receipts := d.a.receipts(t)
	d.a.admin(t, deleteCatalogAnchors)
	r.requireApplies(t, d)
	d.a.runScript(t, scripts[0])
	d.requireAudit(t, 0)
	require.Equal(t, receipts, d.a.receipts(t))

	// A dump is loaded. The receipt of the earlier transaction survives, and would hide its loss.
	d.ageReceipts(t, time.Minute)
	d.a.admin(t, deleteCatalogAnchors)
	r.requireApplies(t, d)
	restoredAt := func(at time.Time) string {
		return strings.ReplaceAll(scripts[1], "RESTORED", fmt.Sprint(at.UnixMicro()))
	}
	d.a.runScript(t, restoredAt(time.Now().Add(-time.Hour)))
	r.requireApplies(t, d) // That time was too early.
	d.a.runScript(t, restoredAt(time.Now()))
	d.requireAudit(t, 2)
	require.Contains(t, d.a.unrepaired(t), "earlier")
	require.Contains(t, d.a.unrepaired(t), "the backup is older than Config.Receipts")
	d.a.admin(t, "update paxoscommit.lost set repaired = true")
}

func followRemedyForAnotherID(t *testing.T, d *duo, r remedy) {
	// Database 2 has a receipt from the time when database 1 had another ID.
	firstWriter := regexp.MustCompile(` 1=[0-9a-f]{8}`)
	former := firstWriter.ReplaceAllString(string(d.b.group(t)), " 1=0000000a")
	d.b.admin(t, "update paxoscommit.receipt set writers = '"+former+"'"+notAnchor)
	d.a.loseReceipts(t)
	named := regexp.MustCompile(`writers "(.*?)"`).FindStringSubmatch(r.requireApplies(t, d))
	require.NotNil(t, named)
	d.deleteFromAuditTables(t,
		fmt.Sprintf("where writers in ('%s', '(withdrawn) %[1]s')", named[1]))
}

func followRemedyForClock(t *testing.T, d *duo, r remedy) {
	d.ageReceipts(t, 20*time.Minute) // so that the final cursor passes them
	d.requireAudit(t, 0)
	d.b.admin(t, fmt.Sprint("update paxoscommit.audit set at = at + ", time.Hour.Microseconds(),
		notAnchor))
	r.requireApplies(t, d)
	d.deleteFromAuditTables(t, r.whereClause(t, d.cluster.name))
}

// whereClause returns the condition that the section gives for the rows of a cluster.
func (r remedy) whereClause(t *testing.T, cluster string) string {
	where := regexp.MustCompile("`(where .*?)`").FindStringSubmatch(r.text)
	require.NotNil(t, where)
	return strings.ReplaceAll(where[1], "shop", cluster)
}

func TestRemedyForClockDeletesWithdrawnLosses(t *testing.T) {
	t.Parallel()
	r := readRemedy(t, "its clock has gone back")
	forDrivers(t, []string{"pgxpool", "mysql"}, func(t *testing.T, driver string) {
		d := newAudited(t, driver, prepares)
		ids := d.commitNotes(t, "withdrawn")
		d.a.loseReceipts(t)
		d.requireAudit(t, 1)
		d.b.loseReceipts(t)
		d.requireAudit(t, 0)
		const listed = "select tx from paxoscommit.lost"
		require.Equal(t, ids, d.a.column(t, listed))

		d.deleteFromAuditTables(t, r.whereClause(t, d.cluster.name))
		require.Empty(t, d.a.column(t, listed))
	})
}

// The dump undoes a repair. The row that records that repair survives, and would hide the loss.
func TestRemedyForLoadedDumpListsRepairedLossAgain(t *testing.T) {
	t.Parallel()
	r := readRemedy(t, "newer than the rest of the schema")
	forDrivers(t, []string{"pgxpool", "mysql"}, func(t *testing.T, driver string) {
		d := newAudited(t, driver, prepares)
		d.commitNotes(t, "repaired before the load")
		d.a.loseReceipts(t)
		d.requireAudit(t, 1)
		d.a.admin(t, "update paxoscommit.lost set repaired = true")
		d.requireAudit(t, 0)

		d.ageReceipts(t, time.Minute)
		d.a.admin(t, deleteCatalogAnchors)
		r.requireApplies(t, d)
		restored := fmt.Sprint(time.Now().UnixMicro())
		d.a.runScript(t, strings.ReplaceAll(r.scripts(t, 2)[1], "RESTORED", restored))
		_, err := d.Audit(limited(t))
		require.NoError(t, err)
		require.Contains(t, d.a.unrepaired(t), "repaired before the load")
	})
}
