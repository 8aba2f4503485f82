package txn

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"paxoscommit/txn/internal/audit"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

func TestOnlySeveralWritersInsertReceipts(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d := newAudited(t, driver, prepares)
		for work, want := range map[string]int{
			"exec exec": 1, "hidden-write exec": 1, "exec exec finally": 1,
			"hidden-write exec finally": 1, "read exec": 0, "exec unused": 0, "read exec finally": 0,
		} {
			require.NoError(t, d.doShapes(limited(t), strings.Fields(work)))
			for _, db := range []*account{d.a, d.b} {
				require.Len(t, db.receipts(t), want, work)
				db.loseReceipts(t)
			}
		}
	})
}

func TestReceiptsNameExactlyTheWriters(t *testing.T) {
	t.Parallel()
	skipShort(t)
	a, b, c := newAccount(t, 1, "pgxpool"), newAccount(t, 2, "pgxpool"), newAccount(t, 3, "pgxpool")
	all := []Database{a.Database, b.Database, c.Database}
	client := openUnattended(t, withoutServers(t), auditPageSize, all...)
	for work, want := range map[string]string{"read": "", "hidden-write": ` 2=\w{8}`} {
		require.NoError(t, client.Do(limited(t), all, func(tx *Tx) error {
			require.NoError(t, a.change(limited(t), tx, 1, 1))
			require.NoError(t, shapes[work].run(limited(t), b, tx.branchIn(b.Database)))
			tx.SetNote(work)
			return tx.Finally(c.Database, func(ctx context.Context) error {
				tx.SetNote("too late")
				return c.change(ctx, tx, 1, 1)
			})
		}))
		require.Regexp(t, `^\w+ 1=\w{8}`+want+` 3=\w{8}$`,
			c.value(t, "select writers from paxoscommit.receipt where note = '"+work+"'"))
	}
}

// MariaDB prepares such a branch without its compound statement.
func TestBranchWithExposedConnectionInsertsReceipt(t *testing.T) {
	t.Parallel()
	d := newAudited(t, "mysql", prepares)
	tx := begin(t, d.Client, 1, 1, d.a.subject, d.b.subject)
	_, err := d.a.in(tx).Conn(limited(t))
	require.NoError(t, err)
	require.NoError(t, tx.Commit(limited(t)))
	require.Equal(t, []string{tx.ID()}, d.a.receipts(t))
}

func TestSetNoteKeepsValidText(t *testing.T) {
	for _, c := range []struct{ note, want, logged string }{
		{"a\x00b\xff", "a\uFFFDb\uFFFD", "^$"},
		{strings.Repeat("é", 500), strings.Repeat("é", 500), "^$"},
		{strings.Repeat("é", 501), strings.Repeat("é", 498) + "…", "note truncated"},
	} {
		var log strings.Builder
		config := Config{Receipts: time.Hour, Log: slog.New(slog.NewTextHandler(&log, nil))}
		tx := &Tx{client: &Client{config: config}}
		tx.SetNote(c.note)
		require.Equal(t, c.want, tx.note)
		require.Regexp(t, c.logged, log.String())
	}
}

func TestShortRetentionIsRejected(t *testing.T) {
	for _, retention := range []time.Duration{-time.Hour, 7, time.Hour - 1} {
		_, err := Open(t.Context(), Config{Cluster: "shop", Receipts: retention})
		require.ErrorContains(t, err, "at least an hour")
	}
}

func TestNoteOutsideDatabaseEncodingIsEscaped(t *testing.T) {
	t.Parallel()
	skipShort(t)
	c, a, b := newAccounts(t, "pgxpool", prepares)
	a.admin(t, "create database latin template template0 encoding 'LATIN1' locale 'C'")
	a = a.connect(t, 1, a.url("dbname=latin"))
	a.direct = openSQL(t, "pgx", a.url("dbname=latin"))
	a.admin(t, "create table things as select 1 id, 0 n")
	d := openAudited(t, c, a, b)
	d.commitNotes(t, `{"plain": 1}`, "書")
	a.loseReceipts(t)
	d.requireAudit(t, 2)
	require.Equal(t, []string{`{"plain": 1}`, `"\u66f8"`},
		a.column(t, "select note from paxoscommit.lost order by at"))
}

func TestOutcomeOfSplitTransactionIsNotAborted(t *testing.T) {
	t.Parallel()
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		d := newAudited(t, driver, prepares)
		ids := d.commitNotes(t, "split", "lost everywhere")
		d.b.admin(t, "update paxoscommit.decision set committed = 0")
		d.b.loseReceipts(t)
		d.a.admin(t, "delete from paxoscommit.receipt where tx = '"+ids[1]+"'")
		d = openAudited(t, d.cluster, d.a.connect(t, 1, d.a.url()), d.b.connect(t, 2, d.b.url()))
		for range 2 { // the second time, the receipt has expired
			require.Equal(t, &LostError{ids[0], 2, errSplit}, d.Outcome(limited(t), ids[0]))
			require.ErrorIs(t, d.Outcome(limited(t), ids[1]), ErrAborted)
			d.ageReceipts(t, 2*time.Hour)
			d.requireAudit(t, 1)
			require.Empty(t, d.a.receipts(t))
		}
	})
}

func TestOutcomeOfLoneWriterSurvivesLostDecision(t *testing.T) {
	t.Parallel()
	d := newAudited(t, "pgxpool", prepares)
	var id string
	require.NoError(t, d.Do(limited(t), d.both, func(tx *Tx) error {
		id = tx.ID()
		return d.a.change(limited(t), tx, 1, 1)
	}))
	d.commitNotes(t, "the same session decides with a receipt")
	d.b.admin(t, "update paxoscommit.decision set committed = 0")
	d = openAudited(t, d.cluster, d.a.connect(t, 1, d.a.url()), d.b.connect(t, 2, d.b.url()))
	require.NoError(t, d.Outcome(limited(t), id))
	d.ageReceipts(t, 2*time.Hour)
	d.requireAudit(t, 0)
	require.Empty(t, d.a.receipts(t))
}

func TestReceiptsNeedPrivilegesOfSessionOnly(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d := newAudited(t, driver, lastResource)
		tx := begin(t, d.Client, 1, 1, d.a.subject, d.b.subject)
		for _, db := range []*account{d.a, d.b} {
			db.admin(t, "create role tenant", "grant usage on schema paxoscommit to tenant",
				"grant all on paxoscommit.source, paxoscommit.decision to tenant")
			require.NoError(t, db.exec(limited(t), tx, "set local role tenant"))
		}
		require.NoError(t, tx.Commit(limited(t)))

		d.a.admin(t, "create role service login", "grant usage on schema paxoscommit to service",
			"grant all on all tables in schema paxoscommit to service",
			"revoke insert on paxoscommit.receipt from service")
		config := Config{Cluster: d.cluster.name, Log: d.cluster.logger, allowUnsynced: true}
		url := strings.Replace(d.a.url(), "//postgres", "//service", 1)
		config.Databases = []Database{d.a.connect(t, 2, url).Database}
		longTimeouts(&config)
		receiptsForAnHour(&config)
		_, err := Open(limited(t), config)
		require.ErrorContains(t, err, "txn/schema/postgresql.sql, with its grants to service")
	})
}

func TestLockedAuditTableDoesNotKeepServiceFromCommitting(t *testing.T) {
	t.Parallel()
	skipShort(t)
	for driver, lock := range map[string][2]string{
		"pgxpool": {"begin; lock paxoscommit.lost", "rollback"},
		"mysql":   {"lock tables paxoscommit.lost write", "unlock tables"},
	} {
		t.Run(driver, func(t *testing.T) {
			d := newAudited(t, driver, prepares)
			operator, err := d.a.direct.Conn(t.Context())
			require.NoError(t, err)
			defer operator.Close()
			_, err = operator.ExecContext(limited(t), lock[0])
			require.NoError(t, err)
			d = openAudited(t, d.cluster, d.a.connect(t, 1, d.a.url()), d.b.connect(t, 2, d.b.url()))
			d.commitNotes(t, "")
			_, err = d.Audit(limited(t))
			require.Regexp(t, "(?i)database 1: .*lock.* timeout", err)
			_, _, err = d.a.manager().(audit.Store).PeekReceipts(limited(t), "1_3")
			require.True(t, classify(err).Has(rm.LockUnavailable), "%v", err)
			_, err = operator.ExecContext(limited(t), lock[1])
			require.NoError(t, err)
			d.requireAudit(t, 0)
		})
	}
}

// The counts are those of TestRoundTripsWithTwoDatabases.
func TestRoundTripsWithReceipts(t *testing.T) {
	t.Parallel()
	skipShort(t)
	for driver, want := range map[string]int{"pgxpool": 5, "pgx": 6, "postgres": 6, "mysql": 6} {
		t.Run(driver, func(t *testing.T) {
			var n slowNetwork
			a, b := newAccount(t, 1, driver).behind(t, &n), newAccount(t, 2, driver).behind(t, &n)
			if driver == "mysql" && a.isMySQL() {
				want += 5 + 2 // a request for each receipt
			}
			d := openAudited(t, withoutServers(t), a, b)
			n.requireCost(t, want, func() error { return d.transfer(t.Context(), 1) })
		})
	}
}
