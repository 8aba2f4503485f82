package doubtscmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/testdb"
	"paxoscommit/txn"
	"paxoscommit/txn/internal/audit"

	"github.com/stretchr/testify/require"
)

const hostileNote = "café '\\\t\n\x1b[2J\x7f\u009b\u202e\u2066\U000e0041"

func TestAuditVerdicts(t *testing.T) {
	t.Parallel()
	lost, gap := loss{Tx: "1_3", Note: hostileNote}, loss{Tx: "unknown-1-7"}
	down := errors.New("down")
	for _, c := range []struct {
		rows       []loss
		err        error
		code       int
		isComplete bool
		want       string
	}{
		{nil, nil, exitDone, true, "^ok: .*\n$"},
		{nil, down, exitUnknown, false, "^unknown: the audit is incomplete.*\nnext: "},
		{[]loss{gap, gap}, nil, exitUnknown, false, "^listed in.*\n.*\nunknown: periods.*: 1\nnext: "},
		{[]loss{lost}, nil, exitDoubts, true, "café.*\nsplit: .*: 1\nnext: "},
		{[]loss{lost}, down, exitDoubts, false, "split: .*\nunknown: the audit is incomplete"},
		{[]loss{gap, lost}, nil, exitDoubts, false, "split: .*: 1\nlisted in.*\n.*\nunknown: "},
		{slices.Repeat([]loss{lost}, 99), nil, exitDoubts, true, "^(.*\n){21}and 79 more.*\n.*: 99\n"},
	} {
		report := newAuditReport(c.rows, c.err)
		require.Equal(t, c.code, report.code, c.want)
		var text, object strings.Builder
		require.NoError(t, errors.Join(report.writeText(&text), report.writeJSON(&object)))
		require.Regexp(t, c.want, text.String())
		require.Regexp(t, "^[ -~é\n]*$", text.String()+object.String())
		var parsed auditReport
		require.NoError(t, json.Unmarshal([]byte(object.String()), &parsed))
		require.Equal(t, c.rows, parsed.Lost)
		require.Equal(t, c.isComplete, parsed.Complete)
	}
}

func TestAuditPrintsProgressOnlyAfterPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		onPage := (&command{name: "doubts", err: &out}).newProgress()
		for range 5 {
			onPage(500)
			time.Sleep(progressPause / 2)
		}
		require.Regexp(t, "^doubts: auditing: 1500 .*\ndoubts: auditing: 2500 .*\n$", out.String())
	})
}

func TestOkNamesUncoveredDatabasesAndWithdrawnRows(t *testing.T) {
	t.Parallel()
	report := newAuditReport(nil, nil)
	report.setResults(audit.Request{Uncovered: core.SetOf(3), Withdrawn: 2})
	var text strings.Builder
	require.NoError(t, report.writeText(&text))
	require.Regexp(t, "^ok: .*\nnot covered: database 3: .*\nwithdrawn: .*: 2; ", text.String())
	encoded, err := json.Marshal(report)
	require.NoError(t, err)
	require.Contains(t, string(encoded), `"withdrawn":2`)
}

func TestEachReasonOfIncompleteAuditHasOneLine(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	c := command{name: "doubts", err: &out}
	c.writeError(errors.New("txn: audit incomplete: database 1: locked\n" +
		"database 2: failed to connect:\n\trefused\ntxn: cannot read database 3"))
	require.Equal(t, "doubts: audit incomplete: database 1: locked\n"+
		"doubts: database 2: failed to connect: refused\ndoubts: cannot read database 3\n", out.String())
}

// commitWithReceipts commits two transactions in a MariaDB and a PostgreSQL.
func commitWithReceipts(t *testing.T, all []database) (ids []string) {
	ctx := t.Context()
	my, pg := txn.MariaDB(1, all[0].probe), all[1].handle.(*txn.Postgres)
	client, err := txn.Open(ctx, txn.Config{
		Cluster: "dev", Databases: []txn.Database{my, pg}, Receipts: time.Hour,
		Grace: time.Minute, AnswerTime: time.Minute, Log: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	for range 2 {
		tx, err := client.Begin(ctx, my, pg)
		require.NoError(t, err)
		tx.SetNote(hostileNote)
		_, err = my.In(tx).ExecContext(ctx, "insert into mysql.a values (1)")
		require.NoError(t, err)
		_, err = pg.In(tx).Exec(ctx, "insert into a values (1)")
		require.NoError(t, err)
		require.NoError(t, tx.Commit(ctx))
		ids = append(ids, tx.ID())
	}
	require.NoError(t, client.Close(ctx))
	return ids
}

// Each database loses one branch. The operator lists them, repairs them, and retires a database.
func TestAuditListsLostBranches(t *testing.T) {
	t.Parallel()
	s, do := startPostgres(t)
	maria, err := testdb.Start(testdb.MariaDB, "", "default-time-zone=+09:00")
	require.NoError(t, err)
	defer func() { require.NoError(t, maria.Stop()) }()
	second := "\n2 " + s.URL() + "&timezone=Asia/Tokyo"
	both := "1 " + maria.URL() + "?charset=latin1" + second
	all, err := readDatabases(t.Context(), databasesFile(t, both))
	require.NoError(t, err)
	defer (&command{databases: all}).close()
	run := func(want int, file, args string) string {
		t.Helper()
		return doubts(t, want, "", append(strings.Fields(args), "--databases", databasesFile(t, file))...)
	}
	exec := func(i int, statement string) {
		_, err := all[i].probe.ExecContext(t.Context(), statement)
		require.NoError(t, err)
	}
	require.Contains(t, run(exitUnknown, both, "audit"), "Config.Receipts")
	do("create schema paxoscommit", "drop schema paxoscommit") // it did not exist

	exec(0, "create table mysql.a (n int) engine = InnoDB")
	do("create table a (n int)", "create database unrelated")
	ids := commitWithReceipts(t, all)
	require.Contains(t, run(exitUsage, both, "--cluster audit"), "--cluster has no value")
	require.Contains(t, run(exitUsage, both, "audit --cluster de"), `unknown cluster "de"`)
	require.Equal(t, "1",
		value(t, all[1].probe, "select count(*) from paxoscommit.clusters where number > 0"))
	require.Contains(t, run(exitDone, both, "audit --servers "+closingAddress(t)), "ok: ")
	unrelated := "\n3 " + strings.Replace(s.URL(), "/postgres?", "/unrelated?", 1)
	require.Contains(t, run(exitUnknown, both+unrelated, "audit"), "3 does not know cluster")

	require.Contains(t, run(exitUsage, both, "--since 1h"), "--since is only for audit")
	require.Contains(t, run(exitUsage, both, "audit --since=-1h"), "want a positive duration")
	require.Contains(t, run(exitUsage, both, "audit --since 7d"), "168h")
	for i := range all { // so that the final cursors pass the receipts before they are lost
		exec(i, fmt.Sprint("update paxoscommit.receipt set at = at - ", 20*time.Minute.Microseconds()))
	}
	require.Regexp(t, `ok: .*\ncovered: databases 1,2: .* since \S+Z\n`, run(exitDone, both, "audit"))
	for i, id := range ids {
		exec(i, "delete from paxoscommit.receipt where tx = '"+id+"'")
	}
	do("insert into paxoscommit.lost values ('1_3', now(), 1, '', false, 'dev2 1=0 2=0')")
	var report auditReport
	require.Contains(t, run(exitDone, both, "audit --since 1m"), "a longer --since")
	text := run(exitDoubts, both, "audit --json --since 2h")
	require.NoError(t, json.Unmarshal([]byte(text[strings.Index(text, `{"`):]), &report), text)
	require.Len(t, report.Lost, 2)
	require.Equal(t, report.Lost[0].At[:19]+"Z", report.OldestReceipt)
	require.Equal(t, report.Lost[1].At[:19]+"Z", report.NewestReceipt)
	for i, l := range report.Lost {
		require.Equal(t, loss{i + 1, ids[i], l.At, 2 - i, hostileNote}, l)
		at, err := time.Parse(time.RFC3339, l.At)
		require.NoError(t, err)
		require.WithinDuration(t, time.Now(), at, time.Hour)
	}
	for _, args := range []string{"", "finish"} {
		require.Regexp(t, `^nothing is in doubt\n.*database 1 has unrepaired.*\(1 of cluster "dev"\)`,
			run(exitDone, both, args))
	}
	oneDown := "1 app@tcp(" + closingAddress(t) + ")/" + second
	text = run(exitDoubts, oneDown, "audit")
	t.Log(text)
	require.Regexp(t, "(?s)"+ids[1]+".*incomplete.*cannot read database 1", text)

	for i := range all {
		exec(i, "update paxoscommit.lost set repaired = true")
	}
	run(exitDone, both, "audit")
	require.Equal(t, "nothing is in doubt\n", run(exitDone, both, ""))
	run(exitUnknown, oneDown, "audit")
	run(exitUnknown, second, "audit")
	require.Contains(t, run(exitUsage, second, "audit --retired 1"), "which is not retired")
	run(exitDone, second, "retire 1 --yes")
	run(exitDone, second, "audit --retired 1")
}

// clusterWithReceipts registers three databases of one server, and commits a transaction in the
// first two. It also returns their lines for --databases.
func clusterWithReceipts(
	t *testing.T, s *testdb.Server, do func(...string),
) (lines []string, all []database) {
	ctx := t.Context()
	do("create database second", "create database third")
	for i, name := range []string{"/postgres?", "/second?", "/third?"} {
		lines = append(lines, fmt.Sprint(i+1, " ", strings.Replace(s.URL(), "/postgres?", name, 1)))
	}
	all, err := readDatabases(ctx, databasesFile(t, strings.Join(lines, "\n")))
	require.NoError(t, err)
	t.Cleanup((&command{databases: all}).close)
	client, err := txn.Open(ctx, txn.Config{
		Cluster: "dev", Databases: handles(all), Receipts: time.Hour,
		Grace: time.Minute, AnswerTime: time.Minute, Log: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	tx, err := client.Begin(ctx, handles(all[:2])...)
	require.NoError(t, err)
	for _, db := range all[:2] {
		_, err = db.handle.(*txn.Postgres).In(tx).Exec(ctx, "create table a (n int)")
		require.NoError(t, err)
	}
	require.NoError(t, tx.Commit(ctx))
	require.NoError(t, client.Close(ctx))
	return lines, all
}

// Only the audit that creates the tables can report them, so it must even if it is incomplete.
func TestNewTablesAreReportedWhileAnotherDatabaseIsDown(t *testing.T) {
	t.Parallel()
	s, do := startPostgres(t)
	lines, all := clusterWithReceipts(t, s, do)
	_, err := all[2].probe.ExecContext(t.Context(), `
		drop table paxoscommit.receipt, paxoscommit.audit, paxoscommit.lost;
		delete from paxoscommit.clusters where cluster = '(receipts)'`)
	require.NoError(t, err)
	lines[1] = "2 app@tcp(" + closingAddress(t) + ")/"
	file := databasesFile(t, strings.Join(lines, "\n"))
	text := doubts(t, exitUnknown, "", "--databases", file, "audit")
	require.Equal(t, "0", value(t, all[2].probe, "select count(*) from paxoscommit.lost"))
	require.Contains(t, text, "database 3: it had no tables for receipts")
	require.NotContains(t, text, "retire")
}
