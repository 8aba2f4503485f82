package txn

import (
	"database/sql/driver"
	"testing"

	"github.com/stretchr/testify/require"
)

type panickingValuer struct{}

func (panickingValuer) Value() (driver.Value, error) { panic(errGaveUp) }

// TestPanicInValuerRollsBack: database/sql leaves its *sql.Tx locked after that panic.
func TestPanicInValuerRollsBack(t *testing.T) {
	t.Parallel()
	skipShort(t)
	d, ctx := newDuo(t, "postgres", lastResource), limited(t)
	recovered := make(chan any, 1)
	go func() {
		defer func() { recovered <- recover() }()
		_ = d.Do(ctx, d.both, func(tx *Tx) error {
			if err := d.a.change(ctx, tx, 1, 1); err != nil {
				return err
			}
			return d.a.in(tx).QueryRowContext(ctx, "select $1::int", panickingValuer{}).Err()
		})
	}()
	require.Equal(t, errGaveUp, wait(t, "Do", recovered))
	require.NoError(t, d.transfer(ctx, 1))
	d.holds(t, 1, -1)
}
