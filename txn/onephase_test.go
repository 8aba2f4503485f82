package txn

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"paxoscommit/txn/internal/rm"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// refuse makes the commit of a PostgreSQL branch fail, with a deferred constraint.
func refuse(t *testing.T, a *account, tx *Tx) error {
	return a.exec(limited(t), tx, "insert into deferred values (1), (1)")
}

const createDeferred = "create table if not exists deferred (n int unique initially deferred)"

// TestForeignTableWriteCountsAsWrite, although it assigns no xid, and whatever statement does it.
func TestForeignTableWriteCountsAsWrite(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, prepares), limited(t)
		host, port, _ := net.SplitHostPort(d.a.server.Address())
		const body = " language sql as 'update far set n = n + 1 where id = 1'"
		d.a.admin(t, "create extension if not exists postgres_fdw",
			fmt.Sprintf("create server far foreign data wrapper postgres_fdw "+
				"options (host '%s', port '%s', dbname 'postgres')", host, port),
			"create user mapping for postgres server far options (user 'postgres')",
			"create foreign table far (id int, n int) server far options (table_name 'things')",
			"create or replace procedure pay()"+body, "create or replace function paid() returns void"+body)
		defer d.a.admin(t, "drop server far cascade")
		do := func(statement string, other int) error {
			return d.Do(ctx, d.both, func(tx *Tx) error {
				if other == 0 {
					return errors.Join(d.a.exec(ctx, tx, statement), d.b.exec(ctx, tx, "select 1"))
				}
				return errors.Join(d.a.exec(ctx, tx, statement), d.b.change(ctx, tx, 1, other))
			})
		}
		for _, statement := range []string{"call pay()", "select paid()"} {
			err := do(statement, 1)
			require.ErrorIs(t, err, ErrAborted, statement)
			require.ErrorContains(t, err, "cannot PREPARE")
			d.holds(t, 0, 0)
		}
		require.NoError(t, do("with r as (select * from far) select * from r", 1), "it only reads")
		require.NoError(t, do("select paid()", 0), "it is the only writer")
		d.holds(t, 1, 1)
	})
}

// TestNotifyFollowsOutcomeOfWriter: it is delivered only if the writer commits.
func TestNotifyFollowsOutcomeOfWriter(t *testing.T) {
	t.Parallel()
	forRoles(t, firstIfShort(postgresDrivers), func(t *testing.T, driver, role string) {
		if role != prepares {
			skipShort(t)
		}
		d, ctx := newDuo(t, driver, role), limited(t)
		d.b.admin(t, createDeferred)
		listener, err := pgx.Connect(ctx, d.a.url())
		require.NoError(t, err)
		defer listener.Close(ctx)
		_, err = listener.Exec(ctx, "listen shipped")
		require.NoError(t, err)
		do := func(payload string, then func(tx *Tx) error) error {
			return d.Do(ctx, d.both, func(tx *Tx) error {
				return errors.Join(d.a.exec(ctx, tx, "notify shipped, '"+payload+"'"), then(tx))
			})
		}
		require.ErrorIs(t, do("refused", func(tx *Tx) error { return refuse(t, d.b, tx) }), ErrAborted)
		require.NoError(t, do("written", func(tx *Tx) error { return d.b.change(ctx, tx, 1, 1) }))
		require.NoError(t, do("read", func(tx *Tx) error { return d.b.exec(ctx, tx, "select 1") }))
		for _, want := range []string{"written", "read"} {
			n, err := listener.WaitForNotification(ctx)
			require.NoError(t, err)
			require.Equal(t, want, n.Payload)
		}
	})
}

// TestReaderHoldsLocksUntilWriterCommits: a deferred trigger of the writer looks at the reader's
// locks. Both are databases of one server, so that it can.
func TestReaderHoldsLocksUntilWriterCommits(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		a, ctx := newAccount(t, 1, driver), limited(t)
		a.admin(t, "drop database if exists writer", "create database writer")
		p, err := sqlPool(t, a.server, "writer")
		require.NoError(t, err)
		_, err = p.Exec(ctx, `create table seen (locks int);
			create function look() returns trigger language plpgsql as $$ begin
				update seen set locks = (select count(*) from pg_locks where pid <> pg_backend_pid() and
					(locktype = 'advisory' and objid = 7 or locktype = 'relation' and mode = 'ExclusiveLock'));
				return null; end $$;
			create constraint trigger look after insert on seen initially deferred
				for each row execute function look()`)
		require.NoError(t, err)
		writer := PostgreSQL(2, p)
		client := withoutServers(t).open(longTimeouts, a.Database, writer)
		require.NoError(t, client.Do(ctx, []Database{a.Database, writer}, func(tx *Tx) error {
			_, err := writer.In(tx).Exec(ctx, "insert into seen values (0)")
			return errors.Join(err, a.exec(ctx, tx, "select pg_advisory_xact_lock(7)"),
				a.exec(ctx, tx, "lock table things in exclusive mode"))
		}))
		var locks int
		require.NoError(t, p.QueryRow(ctx, "select locks from seen").Scan(&locks))
		require.Equal(t, 2, locks)
		require.Equal(t, "true", a.value(t, "select pg_try_advisory_xact_lock(7)"), "released")
	})
}

// TestFailedReaderAbortsWriter, even if the function hides the error.
func TestFailedReaderAbortsWriter(t *testing.T) {
	t.Parallel()
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, lastResource), limited(t)
		for statement, want := range map[string]error{
			"select 1 / 0": ErrAborted, "select pg_terminate_backend(pg_backend_pid())": ErrAborted,
			"commit": rm.ErrEndedByStatement,
		} {
			require.ErrorIs(t, d.Do(ctx, d.both, func(tx *Tx) error {
				_ = d.a.exec(ctx, tx, statement)
				return d.b.change(ctx, tx, 1, 1)
			}), want, statement)
			d.holds(t, 0, 0)
		}
	})
}

// TestOnePhaseCommitUnderLostMessages: a reader's late error is only logged, and readers roll back
// if the writer's outcome is unknown.
func TestOnePhaseCommitUnderLostMessages(t *testing.T) {
	t.Parallel()
	c, reader, writer := newAccounts(t, "pgxpool", prepares)
	toReader, toWriter := newTap(t, reader.subject), newTap(t, writer.subject)
	var log logs
	d, ctx, runs := openDuo(c, reader, writer, log.use), limited(t), 0
	listener, err := pgx.Connect(ctx, reader.url())
	require.NoError(t, err)
	defer listener.Close(ctx)
	_, err = listener.Exec(ctx, "listen shipped")
	require.NoError(t, err)
	do := func(first Database, to *tap, f fault) error {
		return d.Do(ctx, []Database{first, writer.Database}, func(tx *Tx) error {
			runs++
			defer to.arm("commit\x00", f) // the whole statement
			return errors.Join(reader.exec(ctx, tx, "notify shipped"), writer.change(ctx, tx, 1, 1))
		})
	}
	err = do(Isolated(reader.Database, sql.LevelSerializable), toReader, lost)
	require.ErrorIs(t, err, ErrAborted)
	d.holds(t, 0, 0)

	require.NoError(t, do(reader.Database, toReader, lost))
	require.Equal(t, 1, log.count("a branch without writes failed to commit"))
	d.holds(t, 0, 1)

	require.ErrorAs(t, do(reader.Database, toWriter, unanswered), new(*UnknownError))
	d.holds(t, 0, 2)
	require.Equal(t, 3, runs)
	reader.admin(t, "notify shipped, 'last'")
	n, err := listener.WaitForNotification(ctx)
	require.NoError(t, err)
	require.Equal(t, "last", n.Payload, "no transaction has notified")
}

// TestClosedConnectionIsKnownAbort: the server has ended the session before Commit. That is no
// unknown outcome, although Commit asks nothing before it sends COMMIT.
func TestClosedConnectionIsKnownAbort(t *testing.T) {
	t.Parallel()
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		a := newAccount(t, 1, driver)
		if driver == "pgxpool" {
			testClosedConnection(t, a.withHiddenSocket(t))
		}
		testClosedConnection(t, a)
	})
}

// withHiddenSocket returns a pgxpool database whose dialer wraps its connections.
func (a *account) withHiddenSocket(t *testing.T) *account {
	s, config := *a.subject, a.Database.(*Postgres).pool.Config()
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return struct{ net.Conn }{conn}, err
	}
	p, err := newPool(t, config)
	require.NoError(t, err)
	s.Database = PostgreSQL(a.Number(), p)
	return &account{subject: &s, driver: a.driver}
}

// killSession ends the session of a's branch, and waits until the server has released its locks.
func killSession(t *testing.T, a *account, tx *Tx) {
	t.Helper()
	whoAmI, kill := "select pg_backend_pid()", "select pg_terminate_backend(%d)"
	count := "select count(*) from pg_stat_activity where pid = %d"
	if a.driver == "mysql" {
		whoAmI, kill = "select connection_id()", "kill %d"
		count = "select count(*) from information_schema.processlist where id = %d"
	}
	var id int
	require.NoError(t, a.scan(limited(t), tx, whoAmI, &id))
	a.admin(t, fmt.Sprintf(kill, id))
	require.Eventually(t, func() bool { return a.value(t, fmt.Sprintf(count, id)) == "0" },
		waitTimeout, time.Millisecond)
}

func testClosedConnection(t *testing.T, a *account) {
	client, ctx := withoutServers(t).open(longTimeouts, a.Database), limited(t)
	for _, work := range []string{"read", "exec"} {
		require.ErrorIs(t, client.Do(ctx, []Database{a.Database}, func(tx *Tx) error {
			require.NoError(t, shapes[work].run(ctx, a, tx.branchIn(a.Database)))
			killSession(t, a, tx)
			return nil
		}), ErrAborted, work)
	}
	require.Zero(t, a.sum(t))
}

// TestReadOnlyTransactionAbortsIfSessionEnded: its locks ended before its last read, so its reads
// may be fractured. The branch is not the first, whose COMMIT would report the failure anyway.
func TestReadOnlyTransactionAbortsIfSessionEnded(t *testing.T) {
	t.Parallel()
	forDrivers(t, allDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, lastResource), limited(t)
		require.ErrorIs(t, d.Do(ctx, d.both, func(tx *Tx) error {
			killSession(t, d.a, tx)
			require.NoError(t, d.b.scan(ctx, tx, "select sum(n) from things", new(int)))
			return nil
		}), ErrAborted)
	})
}

// TestReturningWithoutRowsIsNoWrite: the branch need not prepare, which its NOTIFY would prevent.
func TestReturningWithoutRowsIsNoWrite(t *testing.T) {
	t.Parallel()
	skipShort(t)
	forDrivers(t, postgresDrivers, func(t *testing.T, driver string) {
		d, ctx := newDuo(t, driver, prepares), limited(t)
		require.NoError(t, d.Do(ctx, d.both, func(tx *Tx) error {
			err := d.a.scan(ctx, tx, "delete from things where id = 3 returning n", new(int))
			require.ErrorIs(t, err, sql.ErrNoRows)
			return errors.Join(d.a.exec(ctx, tx, "notify shipped"), d.b.change(ctx, tx, 1, 1))
		}))
		d.holds(t, 0, 1)
	})
}
