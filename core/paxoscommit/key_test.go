package paxoscommit

import (
	"testing"

	"paxoscommit/checker/keytest"

	"github.com/stretchr/testify/require"
)

func TestKeyAndDescriptionCoverAllState(t *testing.T) {
	l := dynamic(t, 1, OptRelayed)
	with := tracker{role: role{layout: l}}
	for account, tells := range keytest.Accounts() {
		require.Equal(t, []string{".client.Kind", ".client.Replica"},
			keytest.Silent(func(st *rmTx) string {
				r := rm{tracker: with}
				*r.txs.Put(txID(1)) = *st
				return tells(&r)
			}, &rmTx{}), "%s: of a client the number says all", account)
		require.Empty(t, keytest.Silent(func(st *leaderTx) string {
			r := leader{tracker: with, keeps: true}
			*r.txs.Put(txID(1)) = *st
			return tells(&r)
		}, &leaderTx{phase: preparing, members: 1}, &leaderTx{phase: decided},
			&leaderTx{guessed: true}))
		require.Empty(t, keytest.Silent(func(st *acceptorTx) string {
			r := acceptor{tracker: with, keep: 1}
			*r.txs.Put(txID(1)) = *st
			return tells(&r)
		}, &acceptorTx{}))
		require.Empty(t, keytest.Silent(func(st *registrarTx) string {
			r := registrar{tracker: with}
			*r.txs.Put(txID(1)) = *st
			return tells(&r)
		}, &registrarTx{}))
	}
}
