package txn

import (
	"context"
	"database/sql"
	"errors"
	"strconv"
	"time"
)

// shower shows what a database holds, to the person on call.
type shower interface {
	// shows returns all that is prepared. It changes nothing.
	shows(ctx context.Context) ([]held, error)
	// query runs a statement that all kinds of databases understand, and returns its rows as text.
	query(ctx context.Context, statement string) ([][]string, error)
}

// held is a prepared transaction.
type held struct {
	name    string
	seconds int // its least age, or 0 if that is unknown
	// preparedFor is the time since its PREPARE by the database's clock, or 0 if that is unknown.
	preparedFor time.Duration
	// quarantine is how long it must have been listed before another session may resolve it.
	quarantine time.Duration
}

func (p *postgres) shows(ctx context.Context) (list []held, err error) {
	rows, err := p.query(ctx, `select coalesce(gid, ''), pg_is_in_recovery()::text,
			coalesce(extract(epoch from clock_timestamp() - prepared) * 1000, 0)::bigint
		from (select 1) x left join pg_prepared_xacts on database = current_database()`)
	for _, row := range rows {
		if row[1] == "true" {
			return nil, errStandby
		}
		if row[0] != "" {
			age := time.Duration(parseNumber(row[2])) * time.Millisecond
			seconds := int(age.Round(time.Second).Seconds())
			list = append(list, held{name: row[0], seconds: seconds, preparedFor: age})
		}
	}
	return list, err
}

func (p *postgres) query(ctx context.Context, statement string) ([][]string, error) {
	a, err := p.askSpare(ctx, statement)
	return a.rows, err
}

// shows also asks InnoDB, because XA RECOVER tells no time. InnoDB does not know the XA names, so
// shows gives each transaction the age of the youngest. It counts only transactions without a
// session (trx_mysql_thread_id = 0), and gives no age unless that count equals the number of names.
func (m *MariaSQL) shows(ctx context.Context) (all []held, err error) {
	err = m.withSpare(ctx, func(own *sql.Conn) error {
		names, err := list(ctx, own)
		for _, name := range names {
			all = append(all, held{name: name, quarantine: leavingTime})
		}
		return err
	})
	if err != nil || len(all) == 0 {
		return all, err
	}
	rows, err := m.query(ctx, `select count(*), timestampdiff(second, max(trx_started), now())
		from information_schema.innodb_trx where trx_mysql_thread_id = 0`)
	if err == nil && parseNumber(rows[0][0]) == len(all) { // reading innodb_trx needs a right
		for i := range all {
			all[i].seconds = parseNumber(rows[0][1])
		}
	}
	return all, nil
}

func parseNumber(text string) int {
	n, _ := strconv.Atoi(text) // 0 stands for unknown
	return n
}

func (m *MariaSQL) query(ctx context.Context, statement string) (all [][]string, err error) {
	err = m.withSpare(ctx, func(own *sql.Conn) error {
		rows, err := own.QueryContext(ctx, statement)
		if err != nil {
			return err
		}
		defer rows.Close()
		columns, err := rows.Columns()
		for err == nil && rows.Next() {
			texts, row := make([]sql.NullString, len(columns)), make([]string, len(columns))
			into := make([]any, len(columns))
			for i := range texts {
				into[i] = &texts[i]
			}
			err = rows.Scan(into...)
			for i := range texts {
				row[i] = texts[i].String
			}
			all = append(all, row)
		}
		return errors.Join(err, rows.Err())
	})
	return all, err
}
