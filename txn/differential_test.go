package txn

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strings"
	"testing"

	"paxoscommit/txn/internal/postgres"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// The tests that use rapid are seeded and small. RAPID_SEED and RAPID_CHECKS, or rapid's flags,
// change that. The seed reproduces a failure, so they write no files.
var _ = func() bool {
	defaults := map[string]string{"seed": "1", "checks": "40", "nofailfile": "true"}
	for name, value := range defaults {
		if os.Getenv("RAPID_"+strings.ToUpper(name)) == "" {
			must(flag.Set("rapid."+name, value))
		}
	}
	return true
}()

// call is one step of a program. Target selects among the handles that the program has by then.
type call struct {
	Op     string
	Target int
}

// program has calls before and after the end of a transaction.
type program struct {
	Before, After []call
	Commit        bool
}

// programs draws other programs for each salt, although all tests have the same seed.
func programs(ops []string, salt uint32) *rapid.Generator[program] {
	calls := rapid.Custom(func(t *rapid.T) call {
		// rapid prefers small numbers, so a multiplier spreads them over all operations.
		op := ops[(rapid.Uint32().Draw(t, "op")+salt)*2654435761>>8%uint32(len(ops))]
		return call{op, rapid.IntRange(0, 3).Draw(t, "target")}
	})
	return rapid.Custom(func(t *rapid.T) program {
		return program{
			Before: rapid.SliceOfN(calls, 1, 12).Draw(t, "before"),
			After:  rapid.SliceOfN(calls, 1, 6).Draw(t, "after"),
			Commit: rapid.IntRange(0, 3).Draw(t, "end") < 3,
		}
	})
}

// observations are what an application sees of a transaction.
type observations struct {
	lines     []string
	hasFailed bool // a call has returned an error that aborts a MariaDB branch
	panicked  bool // pgx/stdlib can, after a misuse
	isEnded   bool // the transaction has committed or rolled back
}

func (o *observations) add(op string, err error, values ...any) {
	var maria *mysql.MySQLError
	class := fmt.Sprint(err)
	switch {
	case errors.As(err, &maria):
		class, o.hasFailed = fmt.Sprint(maria.Number), true
	case postgres.SQLState(err) != "":
		class = postgres.SQLState(err)
	case errors.Is(err, pgx.ErrTxClosed), errors.Is(err, sql.ErrTxDone),
		class == "sql: statement is closed":
		class = "closed"
	case o.isEnded && (strings.HasPrefix(class, "sql: expected ") ||
		strings.HasPrefix(class, "sql: converting argument")):
		class = "closed" // a branch with open rows closes its handles in the background
	case strings.Contains(class, "bad connection"), strings.Contains(class, "busy buffer"):
		class, o.hasFailed = "broken", true // which of the two depends on timing
	}
	o.lines = append(o.lines, fmt.Sprint(op, ": ", class, " ", values))
}

// interpreter runs the calls of a program. amount differs for each call.
type interpreter interface {
	step(ctx context.Context, c call, amount int)
	ended()
}

var sqlOps = []string{
	"exec", "exec", "exec", "duplicate", "bad argument", "ended context", "types", "result sets",
	"failing rows", "row", "prepare update", "prepare select", "stmt exec", "stmt exec", "stmt query",
	"stmt close", "open rows", "close rows", "close rows",
}

type sqlInterpreter struct {
	*observations
	db     *account
	in     querier
	strict bool // errors that do not reach the driver count as failures too, as in In
	rows   *sql.Rows
	stmts  []*sql.Stmt
}

// ended forgets open rows, because database/sql closes them in the background.
func (p *sqlInterpreter) ended() { p.rows, p.isEnded = nil, true }

func (p *sqlInterpreter) step(ctx context.Context, c call, amount int) {
	const read = "select id, n from things order by id"
	update := "update things set n = n + " + p.db.mark() + " where id = 1"
	switch c.Op {
	case "exec":
		p.exec(ctx, c, update, amount)
	case "duplicate":
		p.exec(ctx, c, "insert into things values (2, 0)")
	case "bad argument":
		p.exec(ctx, c, update, struct{}{})
	case "ended context":
		if !p.isEnded { // which of two errors comes first is not specified
			ended, cancel := context.WithCancel(ctx)
			cancel()
			p.exec(ended, c, update, amount)
		}
	case "types":
		p.readAll(ctx, c, "select id, '' as e, null as z, 1.50 as d, cast('ab' as char(3)) as c "+
			"from things order by id")
	case "result sets":
		if p.db.driver == "mysql" {
			p.readAll(ctx, c, "call two_sets()")
		} else {
			p.readAll(ctx, c, "select 1; select 'a', 2")
		}
	case "failing rows": // at the second row, whatever the physical order of the table
		p.readAll(ctx, c, "select (select 1 from things b where b.id <= a.id) "+
			"from (select 1 as id union all select 2) a")
	case "row":
		var n int
		err := p.in.QueryRowContext(ctx, "select n from things where id = "+p.db.mark(), c.Target).
			Scan(&n)
		p.add(c.Op, err, n)
	case "prepare update":
		p.prepare(ctx, c, update)
	case "prepare select":
		p.prepare(ctx, c, read)
	case "open rows":
		if p.rows == nil {
			var err error
			p.rows, err = p.in.QueryContext(ctx, read)
			p.add(c.Op, err)
		}
	case "close rows":
		if p.rows != nil {
			defer func() { p.panicked, p.rows = recover() != nil || p.panicked, nil }()
			p.add("next", nil, p.rows.Next())
			p.add(c.Op, p.rows.Close())
		}
	default:
		if len(p.stmts) > 0 && p.rows == nil {
			p.useStmt(c, p.stmts[c.Target%len(p.stmts)], amount)
		}
	}
}

func (p *sqlInterpreter) prepare(ctx context.Context, c call, query string) {
	stmt, err := p.in.PrepareContext(ctx, query)
	p.add(c.Op, err)
	if err == nil {
		p.stmts = append(p.stmts, stmt)
	}
}

func (p *sqlInterpreter) useStmt(c call, stmt *sql.Stmt, amount int) {
	var err error
	switch c.Op {
	case "stmt exec":
		_, err = stmt.Exec(amount)
	case "stmt query":
		p.rows, err = stmt.Query()
	case "stmt close":
		err = stmt.Close()
		if p.isEnded {
			err = nil // a plain one reports a broken connection once more
		}
	}
	p.add(c.Op, err)
}

func (p *sqlInterpreter) exec(ctx context.Context, c call, query string, args ...any) {
	result, err := p.in.ExecContext(ctx, query, args...)
	var n int64
	if err == nil {
		n, _ = result.RowsAffected()
	}
	p.hasFailed = p.hasFailed || p.strict && err != nil
	p.add(c.Op, err, n)
}

func (p *sqlInterpreter) readAll(ctx context.Context, c call, query string) {
	rows, err := p.in.QueryContext(ctx, query)
	if err != nil {
		p.add(c.Op, err)
		return
	}
	var all []any
	for more := true; more; more = rows.NextResultSet() {
		types, _ := rows.ColumnTypes()
		values := make([]any, len(types))
		for i, column := range types {
			all, values[i] = append(all, fmt.Sprint(*column)), new(any)
		}
		for rows.Next() {
			err = errors.Join(err, rows.Scan(values...))
			for _, v := range values {
				all = append(all, fmt.Sprintf("%#v", *v.(*any)))
			}
		}
	}
	p.add(c.Op, errors.Join(err, rows.Err(), rows.Close()), all...)
}

var pgxOps = []string{
	"exec", "exec", "exec", "duplicate", "begin", "begin", "begin", "commit", "rollback", "row",
	"rows", "batch", "close batch again", "copy", "large objects", "create object", "create object",
	"open rows", "close rows",
}

type pgxInterpreter struct {
	*observations
	handles []pgx.Tx // the transaction, and then nested ones
	objects []pgx.LargeObjects
	rows    pgx.Rows
	batch   pgx.BatchResults // a closed one
}

func (p *pgxInterpreter) ended() { p.rows = nil }

func (p *pgxInterpreter) step(ctx context.Context, c call, amount int) {
	const update = "update things set n = n + $1 where id = 1"
	index := len(p.handles) - 1 - c.Target%len(p.handles)
	switch h := p.handles[index]; c.Op {
	case "exec":
		tag, err := h.Exec(ctx, update, amount)
		p.add(c.Op, err, tag)
	case "duplicate":
		_, err := h.Exec(ctx, "insert into things values (2, 0)")
		p.add(c.Op, err)
	case "begin":
		nested, err := h.Begin(ctx)
		p.add(c.Op, err)
		if err == nil {
			p.handles = append(p.handles, nested)
		}
	case "commit":
		if index > 0 {
			p.add(c.Op, h.Commit(ctx))
		}
	case "rollback":
		if index > 0 {
			p.add(c.Op, h.Rollback(ctx))
		}
	case "row":
		var n int
		err := h.QueryRow(ctx, "select n from things where id = $1", c.Target).Scan(&n)
		p.add(c.Op, err, n)
	case "rows":
		rows, _ := h.Query(ctx, "select 2 / (id - $1) from things order by id", c.Target)
		got, err := pgx.CollectRows(rows, pgx.RowTo[int])
		p.add(c.Op, err, got)
	case "batch":
		b := &pgx.Batch{}
		b.Queue(update, amount)
		b.Queue("select 1").QueryRow(func(row pgx.Row) error { return row.Scan(new(int)) })
		p.batch = h.SendBatch(ctx, b)
		p.add(c.Op, p.batch.Close())
	case "close batch again":
		if p.batch != nil {
			p.add(c.Op, p.batch.Close())
		}
	case "copy":
		n, err := h.CopyFrom(ctx, pgx.Identifier{"things"}, []string{"id", "n"},
			pgx.CopyFromRows([][]any{{10 + amount, amount}}))
		p.add(c.Op, err, n)
	case "large objects":
		p.objects = append(p.objects, h.LargeObjects())
	case "create object":
		if len(p.objects) > 0 {
			_, err := p.objects[c.Target%len(p.objects)].Create(ctx, 0)
			p.add(c.Op, err)
		}
	case "open rows":
		if p.rows == nil {
			var err error
			p.rows, err = h.Query(ctx, "select id from things order by id")
			p.add(c.Op, err)
		}
	case "close rows":
		if p.rows != nil {
			p.add("next", nil, p.rows.Next())
			p.rows.Close()
			p.add(c.Op, p.rows.Err())
			p.rows = nil
		}
	}
}

// transaction is a plain transaction, or a branch with its whole transaction.
type transaction struct {
	handle           any
	commit, rollback func() error
}

func beginPlain(ctx context.Context, t require.TestingT, a *account) transaction {
	if pg, ok := a.Database.(*Postgres); ok {
		tx, err := pg.pool.Begin(ctx)
		require.NoError(t, err)
		return transaction{
			tx, func() error { return tx.Commit(ctx) }, func() error { return tx.Rollback(ctx) },
		}
	}
	tx, err := a.pool.BeginTx(ctx, nil)
	require.NoError(t, err)
	return transaction{tx, tx.Commit, tx.Rollback}
}

// beginCompared also adds 1 in the other database.
func beginCompared(ctx context.Context, t require.TestingT, d *duo, useIn bool) transaction {
	tx, err := d.Begin(ctx, d.both...)
	require.NoError(t, err)
	require.NoError(t, d.b.change(ctx, tx, 1, 1))
	handle := handleOf(tx.branchIn(d.a.Database))
	if !useIn {
		handle = d.a.std().SQL(tx)
	}
	return transaction{
		handle, func() error { return tx.Commit(ctx) }, func() error { tx.Rollback(); return nil },
	}
}

// observe runs a program, and reports whether it has committed.
func observe(
	ctx context.Context, p program, a *account, tx transaction, strict bool,
) (o *observations, committed bool) {
	o = &observations{}
	var run interpreter
	if h, ok := tx.handle.(pgx.Tx); ok {
		run = &pgxInterpreter{observations: o, handles: []pgx.Tx{h}}
	} else {
		run = &sqlInterpreter{observations: o, db: a, in: tx.handle.(querier), strict: strict}
	}
	for i, c := range p.Before {
		run.step(ctx, c, 1<<i)
	}
	// By design a failed statement aborts a MariaDB branch, and not a plain transaction.
	if p.Commit && (a.driver != "mysql" || !o.hasFailed) {
		committed = tx.commit() == nil
	} else {
		_ = tx.rollback()
	}
	o.add("end", nil, committed)
	run.ended()
	for i, c := range p.After {
		run.step(ctx, c, 1<<(len(p.Before)+i))
	}
	return o, committed
}

// TestHandlesMatchPlainTransactions is a differential test. It runs the same random calls on a
// plain *sql.Tx or pgx.Tx and on a branch, also after the end, and compares errors, values, column
// types and the committed data.
func TestHandlesMatchPlainTransactions(t *testing.T) {
	t.Parallel()
	forRoles(t, allDrivers, func(t *testing.T, driver, role string) {
		if role != prepares {
			skipShort(t)
		}
		d, ops, others := newDuo(t, driver, role), sqlOps, 0
		switch driver {
		case "pgxpool":
			ops = pgxOps
		case "mysql":
			d.a.admin(t, "drop procedure if exists two_sets",
				"create procedure two_sets() begin select 1; select 'a', 2; end")
		}
		// Errors depend on what a connection has cached, so each run starts without a cache.
		reset := func() {
			d.a.admin(t, "delete from things where id > 2", "update things set n = 0")
			if pg, ok := d.a.Database.(*Postgres); ok {
				for _, c := range pg.pool.AcquireAllIdle(limited(t)) {
					require.NoError(t, c.Conn().DeallocateAll(limited(t)))
					c.Release()
				}
			} else if driver == "pgx" {
				d.a.pool.SetMaxIdleConns(0)
			}
		}
		compare := func(rt rapid.TB, p program, useIn bool) {
			ctx := limited(t)
			reset()
			want, _ := observe(ctx, p, d.a, beginPlain(ctx, rt, d.a), useIn)
			if want.panicked {
				rt.Skip("the plain transaction panics")
			}
			want.add("sum", nil, d.a.sum(t))
			reset()
			got, committed := observe(ctx, p, d.a, beginCompared(ctx, rt, d, useIn), useIn)
			require.False(rt, got.panicked, "the branch panics")
			got.add("sum", ctx.Err(), d.a.sum(t))
			if committed {
				others++
			}
			if !slices.Equal(want.lines, got.lines) { // rapid drops a failure that it cannot repeat
				t.Logf("plain  %q\nbranch %q", want.lines, got.lines)
			}
			require.Equal(rt, want.lines, got.lines)
			require.Equal(rt, others, d.b.sum(t), "the other database")
		}
		compare(t, program{Before: []call{{Op: "exec"}}, Commit: true}, true)
		require.Equal(t, 1, others, "a simple program commits, even if no random one does")
		if driver == "pgx" { // the second exec is cached, so it fails late, and damages the rows
			disturbing := []call{{Op: "exec"}, {Op: "open rows"}, {Op: "exec"}, {Op: "close rows"}}
			compare(t, program{Before: disturbing, Commit: true}, true)
		}
		rapid.Check(t, func(rt *rapid.T) {
			p := programs(ops, crc32.ChecksumIEEE([]byte(t.Name()))).Draw(rt, "program")
			compare(rt, p, driver == "pgxpool" || rapid.Bool().Draw(rt, "In instead of SQL"))
		})
	})
}
