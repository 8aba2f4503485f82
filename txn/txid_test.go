package txn

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// Services store transaction IDs in their own rows, and query them years later.
func TestTransactionIDFormatIsStable(t *testing.T) {
	t.Parallel()
	const stored = "10002000003e9_3"
	tx, members := core.TxID{Origin: 1, Epoch: 2, Seq: 1001}, core.Set(3)
	require.Equal(t, stored, (&Tx{txState: txState{id: tx, participants: members}}).ID())
	gotTx, got, err := link.ParseID(stored)
	require.NoError(t, err)
	require.Equal(t, tx, gotTx)
	require.Equal(t, members, got)
}
