package bank

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// The key covers everything that a bank's responses depend on, and not its history.
func TestKeyDistinguishesStates(t *testing.T) {
	tx := core.TxID{Origin: 1, Seq: 1}
	work := Work{From: 1, To: 2, Amount: 5}
	keys := map[string]string{}
	add := func(name string, b *Bank) {
		key := string(b.AppendKey(nil))
		require.Empty(t, keys[key], name)
		keys[key] = name
	}
	m := core.Message{Tx: tx, Members: core.SetOf(1)}
	var b, c, d Bank
	b.Reset(1, 1, 10)
	c.CopyFrom(&b)
	d.CopyFrom(&b)
	add("new", &b)
	require.Equal(t, core.Prepared, b.Prepare(&m, work))
	add("prepared", &b)
	require.True(t, b.Finish(tx, core.Committed))
	add("committed", &b)

	c.Close(tx, 0)
	add("refused", &c)

	m.Bal = 1
	require.Equal(t, core.Prepared, d.Prepare(&m, work))
	add("prepared for another ballot", &d)
	require.True(t, d.Finish(tx, core.Aborted))
	require.Equal(t, "refused", keys[string(d.AppendKey(nil))], "an abort leaves no trace")
}
