package private

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The tests of the adapters show that today's drivers have the fields.
func TestRenamedOrRetypedFieldsAreReportedMissing(t *testing.T) {
	type retyped struct{ p, connector, txnStatus, pid, c, netConn, statementCache, tx, query bool }
	changed := &retyped{true, true, true, true, true, true, true, true, true}
	for _, value := range []any{nil, 1, (*retyped)(nil), &struct{}{}, changed} {
		_, hasResets := PoolResets(value)
		_, hasPool := UnderlyingPool(value)
		_, hasText := StmtText(value)
		require.False(t, hasResets || hasPool || hasText || HasPQGuards(value))
		require.Zero(t, PQStatus(value))
		require.Zero(t, PQProcessID(value))
		require.Nil(t, PQSocket(value))
		require.Nil(t, MySQLSocket(value))
		require.Nil(t, CachedStatement(value, ""))
		require.NotPanics(t, func() { SetTx(value, nil) })
	}
}
