package replicated

import (
	"testing"

	"paxoscommit/checker/keytest"

	"github.com/stretchr/testify/require"
)

func TestKeyAndDescriptionCoverAllState(t *testing.T) {
	with := replica{layout: newCluster(t, 1, 3).layout}
	for account, tells := range keytest.Accounts() {
		require.Equal(t, []string{".client.Kind", ".client.Replica"},
			keytest.Silent(func(st *rmTx) string {
				p := rm{replica: with}
				*p.txs.Put(txID()) = *st
				return tells(&p)
			}, &rmTx{}), "%s: of a client the number says all", account)
		require.Empty(t, keytest.Silent(func(st *tmTx) string {
			c := manager{replica: with}
			*c.txs.Put(txID()) = *st
			return tells(&c)
		}, &tmTx{}))
	}
}
