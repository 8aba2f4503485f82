package txn

import (
	"testing"

	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/require"
)

// TestSwitchoverAbortsBranchThatPreparesOnOldPrimary: a switchover sets read_only between a
// transaction's writes and its commit. The promoted replica may never get the prepare (T21).
func TestSwitchoverAbortsBranchThatPreparesOnOldPrimary(t *testing.T) {
	t.Parallel()
	maria := startMariaDBWithBinlog(t)
	other := newSubject(t, testdb.PostgreSQL, "1")
	other.call(2)
	client := withoutServers(t).open(nil, maria.Database, other.Database)
	err := client.Do(limited(t), client.config.Databases, func(tx *Tx) error {
		require.NoError(t, maria.run(tx.branchIn(maria.Database), add))
		require.NoError(t, other.run(tx.branchIn(other.Database), add))
		maria.admin(t, "set global read_only = 1")
		return nil
	})
	require.ErrorIs(t, err, ErrAborted)
	require.ErrorContains(t, err, "read-only")
	maria.holds(t, 0)
	other.holds(t, 0)
}
