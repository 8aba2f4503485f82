package coordinator

import (
	"testing"

	"paxoscommit/checker/keytest"

	"github.com/stretchr/testify/require"
)

func TestKeyAndDescriptionCoverAllState(t *testing.T) {
	with := role{layout: apart(t), rules: threePhase(Terminates)}
	for account, tells := range keytest.Accounts() {
		require.Equal(t, []string{".client.Kind", ".client.Replica"},
			keytest.Silent(func(st *rmTx) string {
				r := rm{role: with}
				*r.txs.Put(txID()) = *st
				return tells(&r)
			}, &rmTx{}), "%s: of a client the number says all", account)
		require.Empty(t, keytest.Silent(func(st *tmTx) string {
			m := tm{role: with}
			*m.txs.Put(txID()) = *st
			return tells(&m)
		}, &tmTx{}))
	}
}
