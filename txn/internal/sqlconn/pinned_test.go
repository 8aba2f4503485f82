package sqlconn

import (
	"database/sql"
	"database/sql/driver"
	"testing"

	"github.com/stretchr/testify/require"
)

// Discard closes in the background, so each round races with that close.
func TestUseAfterDiscardReturnsErrConnDone(t *testing.T) {
	pool := sql.OpenDB(&fakeServer{})
	defer pool.Close()
	for range 1000 {
		c, err := pool.Conn(t.Context())
		require.NoError(t, err)
		Discard(c)
		Discard(c)
		for err == nil {
			err = Raw(c, func(driver.Conn) error { return nil })
		}
		require.ErrorIs(t, err, sql.ErrConnDone)
	}
}

func TestRawPassesOnPanicOfItsFunction(t *testing.T) {
	pool := sql.OpenDB(&fakeServer{})
	defer pool.Close()
	c, err := pool.Conn(t.Context())
	require.NoError(t, err)
	require.PanicsWithValue(t, "in the driver", func() {
		_ = Raw(c, func(driver.Conn) error { panic("in the driver") })
	})
}
