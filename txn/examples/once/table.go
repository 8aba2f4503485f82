package once

import (
	"context"
	"database/sql"
	"fmt"
	"time"

	"paxoscommit/txn"
)

// PostgresSchema creates the table in PostgreSQL. Run it once in each database. The column tx holds
// the transaction's ID, by which an operator finds the row during a repair.
const PostgresSchema = `
create table requests (
	id       bytea primary key,
	digest   bytea not null,
	verdict  text not null default 'pending',
	response bytea,
	tx       text,
	expires  timestamptz not null
);
create index on requests (expires);`

// MariaSchema creates the table in MariaDB or MySQL. The column expires is in UTC, so that the time
// zone of a session cannot make Purge delete a row early. mariaSQL explains the column seen.
const MariaSchema = `
create table requests (
	id       binary(32) primary key,
	digest   binary(32) not null,
	verdict  varchar(8) not null default 'pending',
	response longblob,
	tx       text,
	expires  datetime not null,
	seen     int not null default 0,
	index (expires)
) engine = InnoDB`

// record is what a row says about its request.
type record struct {
	digest    []byte // see Request.digest
	verdict   verdict
	response  []byte // or the text of the Refusal
	isExpired bool   // Purge may delete the row
}

// verdict says how a request has ended.
type verdict string

const (
	pending  verdict = "pending" // other copies see this only if Work has sent its own COMMIT
	accepted verdict = "accepted"
	refused  verdict = "refused"
)

// statements is the SQL for one kind of database.
type statements struct {
	insert string // reports one affected row if, and only if, the row is new
	read   string
	store  string
	purge  string
}

var postgresSQL = statements{
	insert: `insert into requests (id, digest, expires)
		values ($1, $2, now() + make_interval(secs => $3))
		on conflict (id) do nothing`,
	read:  "select digest, verdict, response, expires < now() from requests where id = $1",
	store: "update requests set verdict = $1, response = $2, tx = $3 where id = $4",
	purge: `delete from requests where id = any(array(
		select id from requests where expires < now()
		order by expires limit $1 for update skip locked))`,
}

// The insert of mariaSQL changes an existing row, which counts as two affected rows. With the
// driver's option clientFoundRows, an unchanged row would count as one, and pass for new. The
// change also makes the row visible to the read, whatever snapshot the transaction has.
var mariaSQL = statements{
	insert: `insert into requests (id, digest, expires)
		values (?, ?, utc_timestamp() + interval ? second)
		on duplicate key update seen = seen + 1`,
	read:  "select digest, verdict, response, expires < utc_timestamp() from requests where id = ?",
	store: "update requests set verdict = ?, response = ?, tx = ? where id = ?",
	purge: "delete from requests where expires < utc_timestamp() order by expires limit ?",
}

// table is the table requests of one database.
type table struct {
	db  txn.Database
	sql statements
}

func newTable(db txn.Database) (table, error) {
	switch db.(type) {
	case *txn.Postgres, *txn.PostgresDB:
		return table{db: db, sql: postgresSQL}, nil
	case *txn.MariaSQL:
		return table{db: db, sql: mariaSQL}, nil
	default:
		return table{}, fmt.Errorf("once: a %T cannot record requests: "+
			"want PostgreSQL, MariaDB or MySQL, without txn.Isolated", db)
	}
}

// claim inserts a pending row for a request, and returns nil. If the request already has a row,
// claim returns its record instead.
//
// The insert must come before the read, because it waits for any transaction that has inserted the
// same row, even a prepared one. A read alone could fall between the commits of two databases, and
// would take that for a split.
func (t table) claim(
	ctx context.Context, tx *txn.Tx, req Request, retention time.Duration,
) (*record, error) {
	affected, err := t.exec(ctx, tx, t.sql.insert, req.id(), req.digest(), int64(retention.Seconds()))
	if err != nil {
		return nil, err
	}
	if affected == 1 {
		return nil, nil
	}
	var rec record
	err = t.queryRow(ctx, tx, t.sql.read, req.id()).
		Scan(&rec.digest, &rec.verdict, &rec.response, &rec.isExpired)
	if err != nil {
		return nil, err
	}
	return &rec, nil
}

// store completes the row that claim has inserted.
func (t table) store(ctx context.Context, tx *txn.Tx, req Request, rec *record) error {
	_, err := t.exec(ctx, tx, t.sql.store, string(rec.verdict), rec.response, tx.ID(), req.id())
	return err
}

// The rest of this file hides the difference between pgxpool and database/sql.

// sqlDatabase is a *txn.PostgresDB or a *txn.MariaSQL.
type sqlDatabase interface{ SQL(*txn.Tx) *sql.Tx }

// row is a pgx.Row or a *sql.Row.
type row interface{ Scan(dest ...any) error }

// exec runs a statement, and returns the number of affected rows.
func (t table) exec(ctx context.Context, tx *txn.Tx, query string, args ...any) (int64, error) {
	if db, isPgx := t.db.(*txn.Postgres); isPgx {
		tag, err := db.In(tx).Exec(ctx, query, args...)
		return tag.RowsAffected(), err
	}
	result, err := t.db.(sqlDatabase).SQL(tx).ExecContext(ctx, query, args...)
	if err != nil {
		return 0, err
	}
	return result.RowsAffected()
}

// queryRow runs a query that returns one row.
func (t table) queryRow(ctx context.Context, tx *txn.Tx, query string, args ...any) row {
	if db, isPgx := t.db.(*txn.Postgres); isPgx {
		return db.In(tx).QueryRow(ctx, query, args...)
	}
	return t.db.(sqlDatabase).SQL(tx).QueryRowContext(ctx, query, args...)
}
