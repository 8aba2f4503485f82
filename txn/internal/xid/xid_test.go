package xid

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// Databases keep XIDs while clients are upgraded.
func TestXIDFormatIsStable(t *testing.T) {
	paxos := core.TxID{Origin: 1, Epoch: 2, Seq: 1001}
	lastResource := FromRecordKey(LastResourceBit>>SeqBits+5, 7)
	for stored, c := range map[string]struct {
		suffix string
		want   XID
	}{
		"px1_shop_10002000003e9_3_2":    {"", XID{"shop", paxos, 3, 2}},
		"px1_shop.k3_10002000003e9_3_2": {"k3", XID{"shop.k3", paxos, 3, 2}},
		"pd1_shop_800000000050007_3_1":  {"k3", XID{"shop", lastResource, 3, 1}},
	} {
		n := Namespace{"shop", c.suffix}
		require.Equal(t, stored, n.Format(c.want.Tx, c.want.Participants, c.want.Database))
		got, ok := Parse(stored)
		require.True(t, ok, stored)
		require.Equal(t, c.want, got)
	}
}

func TestLongestXIDFitsMySQL(t *testing.T) {
	tx := core.TxID{Origin: 1<<16 - 1, Epoch: 1<<16 - 1, Seq: 1<<32 - 1}
	text := Namespace{"cluster-of-20-bytes-", "k3"}.Format(tx, core.FullSet(core.MaxRMs), core.MaxRMs)
	require.Len(t, text, 64)
	got, ok := Parse(text)
	require.True(t, ok)
	require.Equal(t, XID{"cluster-of-20-bytes-.k3", tx, core.FullSet(core.MaxRMs), core.MaxRMs}, got)
}

func TestParseRejectsForeignXIDs(t *testing.T) {
	for _, text := range []string{"", "other", "px2_shop_1_3_2", "px1_shop_1_3_4", "px1_shop_x_3_2"} {
		_, ok := Parse(text)
		require.False(t, ok, text)
	}
}

func TestRecordKeyHasSixteenBitSequenceNumber(t *testing.T) {
	const firstRange = LastResourceBit >> SeqBits
	require.Equal(t, 65535, MaxSeq)
	rangeID, seq := RecordKey(FromRecordKey(firstRange+1, MaxSeq))
	require.Equal(t, [2]int64{firstRange + 1, MaxSeq}, [2]int64{rangeID, seq})
}
