package txn

import (
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// Databases keep these names while services are replaced by those of a later version.
func TestNamesInDatabasesStay(t *testing.T) {
	t.Parallel()
	const stored = "px1_shop_10002000003e9_3_2"
	c := &Client{config: Config{Cluster: "shop"}}
	tx, members := core.TxID{Origin: 1, Epoch: 2, Seq: 1001}, core.Set(3)
	require.Equal(t, stored, c.name(tx, members, 2))
	p, got, ok := c.parseName(stored)
	require.True(t, ok)
	require.Equal(t, branchID{tx: tx, rm: 2}, p)
	require.Equal(t, members, got)
}

// Services keep these texts in their own rows, and ask about them years later.
func TestTextsOfIDsStay(t *testing.T) {
	t.Parallel()
	const stored = "10002000003e9_3"
	tx, members := core.TxID{Origin: 1, Epoch: 2, Seq: 1001}, core.Set(3)
	require.Equal(t, stored, (&Tx{id: tx, members: members}).ID())
	gotTx, got, err := link.ParseID(stored)
	require.NoError(t, err)
	require.Equal(t, tx, gotTx)
	require.Equal(t, members, got)
}

// MariaDB takes no longer name.
func TestLongestName(t *testing.T) {
	t.Parallel()
	c := &Client{config: Config{Cluster: "cluster-of-20-bytes-"}}
	c.marks.Store(uint8(core.MaxRMs), "k3")
	tx := core.TxID{Origin: 1<<16 - 1, Epoch: 1<<16 - 1, Seq: 1<<32 - 1}
	name := c.name(tx, core.FullSet(core.MaxRMs), core.MaxRMs)
	require.Len(t, name, 64)
	p, _, ok := c.parseName(name)
	require.True(t, ok)
	require.Equal(t, branchID{tx, core.MaxRMs}, p)
}
