package txn

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"
)

// upperBytes has a conversion that pgx calls, and that database/sql skips.
type upperBytes []byte

func (u *upperBytes) ScanBytes(b []byte) error {
	*u = bytes.ToUpper(b)
	return nil
}

// scanEveryWay scans the result of a query into many types, and returns the values and errors.
func scanEveryWay(t *testing.T, h querier, query string) (results []string) {
	rows, err := h.QueryContext(limited(t), query)
	require.NoError(t, err)
	defer rows.Close()
	require.True(t, rows.Next(), rows.Err())
	scan := func(dest, value any) {
		var text []byte
		err := rows.Scan(dest)
		if err == nil {
			text, err = json.Marshal(value)
		}
		results = append(results, fmt.Sprintf("%T as %T: %s, %v", value, dest, text, err))
	}
	values := []any{
		new(int), new(int8), new(uint64), new(float32), new(string), new(bool), new(*int), new(any),
		new(time.Time), new([]byte), new(json.RawMessage), new(sql.NullInt64), new(*sql.NullString),
		new([]int64),
	}
	if !strings.Contains(query, "null") { // for a NULL of another type, pgx picks a codec at random
		values = append(values, new(upperBytes), new(*[]string), new(map[string]int), new(netip.Addr),
			new(struct{ A int }), new(pgtype.Range[pgtype.Int4]), new(pgtype.FlatArray[byte]))
	}
	for _, value := range values {
		scan(value, value)
		reflect.ValueOf(value).Elem().SetZero()
		scan(pgtype.NewMap().SQLScanner(value), value)
	}
	var raw sql.RawBytes // last, because no Scan of the same row may follow
	scan(&raw, &raw)
	return results
}

// A driver can add conversions to those of database/sql.
func TestHandlesScanAsPlainTransactions(t *testing.T) {
	t.Parallel()
	forDrivers(t, []string{"pgx", "mysql"}, func(t *testing.T, driver string) {
		columns := []string{"7", "300", "1.5", "'a'", "date '2020-01-02'"}
		if driver == "pgx" {
			columns = append(columns, "'a'::bytea", "array[4, 5]", "null::int[]", "array['a', 'b']",
				"int4range(2, 9)", `'{"A": 1}'::jsonb`, `'{"A": "x"}'::jsonb`, "'10.0.0.1'::inet")
		} else {
			columns = append(columns, "null")
		}
		d := newDuo(t, driver, prepares)
		for _, column := range columns {
			query := "select " + column
			plain, err := d.a.pool.BeginTx(limited(t), nil)
			require.NoError(t, err)
			want := scanEveryWay(t, plain, query)
			require.NoError(t, plain.Rollback())
			require.NoError(t, d.Do(limited(t), d.both, func(tx *Tx) error {
				for _, h := range []querier{d.a.in(tx), d.a.std().SQL(tx), d.a.std().DB(tx)} {
					require.Equal(t, want, scanEveryWay(t, h, query), "%T: %s", h, query)
				}
				return nil
			}))
		}
	})
}
