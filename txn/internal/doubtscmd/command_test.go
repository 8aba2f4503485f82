package doubtscmd

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/testdb"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// doubts runs the command, and returns what it prints.
func doubts(t *testing.T, want int, typed string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	c := command{in: bufio.NewReader(strings.NewReader(typed)), out: &out, err: &out}
	c.config.Grace = 100 * time.Millisecond
	require.Equal(t, want, c.run(ctx, args), "%s", &out)
	return out.String()
}

// postgres starts a server, and returns a function that runs statements there.
func postgres(t *testing.T) (s *testdb.Server, do func(statements ...string)) {
	t.Helper()
	s, err := testdb.Start(testdb.PostgreSQL, "", "max_prepared_transactions=10")
	if errors.Is(err, testdb.ErrMissing) && testing.Short() {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	conn, err := pgx.Connect(t.Context(), s.URL())
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close(context.Background()) })
	return s, func(statements ...string) {
		t.Helper()
		for _, q := range statements {
			_, err := conn.Exec(t.Context(), q)
			require.NoError(t, err)
		}
	}
}

// TestFinishAndRetire: a person finishes what nothing remembers, and retires the database that had
// decided another transaction.
func TestFinishAndRetire(t *testing.T) {
	t.Parallel()
	s, do := postgres(t)
	do("create database second")
	file := filepath.Join(t.TempDir(), "databases")
	second := strings.Replace(s.URL(), "/postgres?", "/second?", 1)
	require.NoError(t, os.WriteFile(file, []byte("# ours\n1 "+s.URL()+"\n\n2 "+second+"\n"), 0o600))
	list := []string{"--databases", file}
	require.Equal(t, "nothing is in doubt\n", doubts(t, exitDone, "", list...))
	down := hangsUp(t)
	text := doubts(t, exitUnknown, "", append(list, "--servers", down)...)
	require.Contains(t, text, "no server has answered: "+down)

	do("begin", "create table a (n int)", "prepare transaction 'pd1_dev_800000000010001_3_1'")
	text = doubts(t, exitDoubts, "", list...)
	require.Regexp(t, `800000000010001_3  \d+s +forgotten  1,2        1 `, text)
	finish := append(list, "finish", "800000000010001_3")
	text = doubts(t, exitDoubts, "yes\n", finish...)
	require.Contains(t, text, "database 1 holds it prepared\n  database 2 does not hold it")
	require.Contains(t, text, "you have typed neither commit nor rollback")
	require.NotContains(t, text, "it is right to roll it back", "database 2 may have committed it")
	text = doubts(t, exitDone, "commit\n", finish...)
	require.Contains(t, text, "800000000010001_3: committed\n")
	require.Equal(t, "nothing is in doubt\n", doubts(t, exitDone, "", append(list, "finish")...))
	do("drop table a")

	do("begin", "create table a (n int)", "prepare transaction 'pd1_dev_800000000010002_3_1'")
	require.Contains(t, doubts(t, exitUsage, "", append(list, "retire", "2")...), "database 2 answers")
	require.NoError(t, os.WriteFile(file, []byte("1 "+s.URL()), 0o600))
	require.Contains(t, doubts(t, exitDoubts, "", list...), "database 2 decides it")
	text = doubts(t, exitDone, "2\nrollback\n", append(list, "retire", "2")...)
	require.Contains(t, text, "database 1 holds it prepared\n  database 2 is gone, and may have")
	require.Contains(t, text, "\nCommit it if a caller may have heard so.\n")
	require.Contains(t, text, "800000000010002_3: aborted, without database 2\n")
	require.Contains(t, text, "nothing waits for database 2 any more")
	require.Equal(t, "nothing is in doubt\n", doubts(t, exitDone, "", list...))
	do("create table a (n int)")
}

// TestFinishNamesWhatTheFileLacks: a database that is not in the file has not applied the outcome.
func TestFinishNamesWhatTheFileLacks(t *testing.T) {
	t.Parallel()
	s, do := postgres(t)
	do("create database last")
	last := strings.Replace(s.URL(), "/postgres?", "/last?", 1)
	file := filepath.Join(t.TempDir(), "databases")
	require.NoError(t, os.WriteFile(file, []byte("2 "+s.URL()+"\n3 "+last+"\n"), 0o600))
	finish := []string{"--databases", file, "--commit", "finish", "800000000010001_7"}
	const lacks = "database 1 takes part too, and may still hold its part"
	require.Contains(t, doubts(t, exitUnknown, "", finish...), lacks)

	conn, err := pgx.Connect(t.Context(), last)
	require.NoError(t, err)
	defer conn.Close(context.Background())
	_, err = conn.Exec(t.Context(), `create schema paxoscommit;
		create table paxoscommit.source (id bigint primary key, cluster text, members text,
			begun timestamptz not null default now());
		create table paxoscommit.decision (source bigint, seq int, committed int not null,
			asked int not null default 0, primary key (source, seq));
		insert into paxoscommit.source values (x'80000000001'::bigint, 'dev', '1= 2= ');
		insert into paxoscommit.decision values (x'80000000001'::bigint, 1, 1)`)
	require.NoError(t, err)
	do("begin", "create table a (n int)", "prepare transaction 'pd1_dev_800000000010001_7_2'")
	text := doubts(t, exitUnknown, "", finish...)
	require.Contains(t, text, "800000000010001_7: committed\n")
	require.Contains(t, text, lacks)
	do("drop table a")
}

func TestBadUsage(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "databases")
	down := "1 secret@tcp(" + hangsUp(t) + ")/"
	for _, c := range []struct{ file, args, want string }{
		{"", "", ":1: want the number that services give"},
		{"1 secret", "", "want postgres://USER:PASSWORD@HOST/DATABASE"},
		{"1 postgres://a:secret@b:c/", "", ":1: want postgres://USER:PASSWORD@HOST/DATABASE, and in"},
		{"1 postgres://a:x@secret@127.0.0.1/", "fine", "%40 for @"},
		{"1 postgres://a:1/secret@127.0.0.1/", "fine", "%2F for /"},
		{"1 postgres://a:x@y/secret%@127.0.0.1/", "", "%25 for %"},
		{"1 postgres://a:secret%@127.0.0.1/", "", "%25 for %"},
		{"1 postgres://a:secret@127.0.0.1/?sslmode=on", "", "sslmode is invalid"},
		{"1 a:b@secret/", "", "want postgres://USER:PASSWORD@HOST/DATABASE"},
		{"1 a:secret@tcp(127.0.0.1)/?tls=ours", "", "unknown config name: ours"},
		{"# none", "", "it names no database"},
		{"1\x00 \x00secret", "", "save it as UTF-8"},
		{down, "finish px1_dev_800000000010001_3_1", "is no id of a transaction"},
		{down, "fine", `"fine": want no word`},
		{down, "retire 65", "1 to 64"},
		{down, "--commit --rollback", "not both"},
		{down, "--cluster= finish", "--cluster has no value: is its variable set?"},
		{down, "--cluster --servers finish 1_1", "--cluster has no value"},
		{down, "--cluster finish 1_1", "--cluster has no value"},
		{down, "--cluster --servers", "--cluster has no value"},
		{down, "--cluster dev --servers=", "--servers has no value"},
		{down, "--cluster dev --servers retire 2", "--servers has no value"},
	} {
		text := c.file
		if text == "" {
			text = "secret"
		}
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		args := append(strings.Fields(c.args), "--databases", file)
		text = doubts(t, exitUsage, "", args...)
		require.Contains(t, text, c.want)
		require.NotContains(t, strings.ReplaceAll(text, "app:secret", ""), "secret")
	}
	require.Contains(t, doubts(t, exitUsage, ""), "--databases is missing")
	require.Contains(t, doubts(t, exitDone, "", "--help"), "Exit codes")
}

// hangsUp returns an address where each connection ends at once.
func hangsUp(t *testing.T) string {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	go func() {
		for {
			conn, err := socket.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	return socket.Addr().String()
}

// TestReadPlaces: editors of Windows and a copied line of a shell are understood.
func TestReadPlaces(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "databases")
	down := hangsUp(t)
	text := "\ufeff1\t'root:p@s/s@tcp(" + down + ")/mysql'\r\n\r\n" +
		"2  postgres://a:p%40s%2Fs@" + down + "/b\r\n"
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	all, err := readPlaces(t.Context(), file)
	require.NoError(t, err)
	require.Len(t, all, 2)
	require.Equal(t, 1, all[0].number)
	require.Equal(t, 2, all[1].number)
	text = doubts(t, exitUnknown, "", "--databases", file)
	require.Contains(t, text, "doubts: database 1: ")
	require.Contains(t, text, "\ndoubts: database 2: ")
	text = doubts(t, exitUnknown, "", "--databases", file, "finish")
	require.Contains(t, text, "database 1 does not answer: ")
	require.Contains(t, text, "no database answers, so nothing can be finished")
}

// TestRunbook: the page for the person on call shows flags that exist.
func TestRunbook(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/operations/runbook.md")
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "databases")
	example := regexp.MustCompile("(?s)```\n(1 app:.*?)```").FindSubmatch(page)
	require.NoError(t, os.WriteFile(file, example[1], 0o600))
	calls := regexp.MustCompile(`(?m)^doubts (--.*)$`).FindAllSubmatch(page, -1)
	require.Greater(t, len(calls), 3)
	for _, call := range calls {
		c := command{out: io.Discard, err: io.Discard}
		line := strings.ReplaceAll(string(call[1]), "databases.txt", file)
		_, err := c.read(t.Context(), strings.Fields(line))
		require.NoError(t, err, "%s", call[1])
		require.Len(t, c.places, 2)
	}
}
