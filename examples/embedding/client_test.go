package main

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

func TestLeaderRecoversTheOutcomeOfAForgottenTransaction(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.lose = func(m message) bool { // every regular reply
			p, _ := m.(paxos)
			return p.From.Kind == core.RM && p.To == clientRole && p.Type != core.MsgForgotten
		}
		f.start(server2, server3, shard1, shard2)
		c := f.client()
		f.commit(c, amounts{100: -60, 200: 60})
		_, err := f.transact(c, amounts{100: -60, 200: 60})
		require.EqualError(f, err, "aborted: account 100 has only 40")
	})
}

func TestOutcomeIsUnknownWithoutQuorum(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(server1, server2, shard1, shard2)
		c := f.client()
		f.commit(c, amounts{100: -1, 200: 1})
		require.NoError(f, f.kill(server2))
		_, err := f.transact(c, amounts{100: -5, 200: 5})
		require.ErrorIs(f, err, errUnknown)
		require.NotErrorIs(f, err, errAborted)

		_, err = f.transact(f.client(), amounts{101: -5, 201: 5})
		require.ErrorContains(f, err, "aborted: no majority of the servers")

		f.start(server2)
		time.Sleep(2 * takeOverLimit)
		require.Contains(f, []amounts{{100: 94, 200: 106}, {100: 99, 200: 101}},
			f.commit(c, amounts{100: 0, 200: 0}))
	})
}

// The second shard has not seen the first ID, so only the servers can prevent its reuse.
func TestReplacedClientLocksNoAccount(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(testNodes...)
		f.commit(f.client(), amounts{100: -5, 101: 5})
		f.commit(f.client(), amounts{200: -7, 201: 7})
		require.Equal(f, amounts{100: 95, 200: 93}, f.commit(f.client(), amounts{100: 0, 200: 0}))
	})
}

func TestRestartedClientUsesHigherIDsWithAnyMajority(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(server1, server2, server3)
		var last core.TxID
		for _, down := range []peer{server1, server2, server3, server1} {
			f.restart(server1, server2, server3)
			require.NoError(f, f.kill(down))
			f.received(client1)
			tx, err := f.client().newID(f.Context())
			require.NoError(f, err)
			require.Positive(f, tx.Compare(last))
			last = tx
		}
	})
}

func TestOutageUsesFewEpochs(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(server1, server2)
		c := f.client()
		for _, step := range []struct{ seq, epoch int }{{0, 1}, {2, 1}, {minEpochLength + 1, 2}} {
			c.next.Seq = uint32(step.seq)
			_, err := f.transact(c, amounts{100: 0})
			require.EqualError(f, err, "aborted: no reply from shard 1")
			require.EqualValues(f, step.epoch, c.next.Epoch)
		}
	})
}

func TestEpochDoesNotWrapAround(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(server1, server2, shard1)
		f.ask(claiming(1, math.MaxUint16-2), client1)
		f.commit(f.client(), amounts{100: 0})
		_, err := f.transact(f.client(), amounts{100: 0})
		require.ErrorContains(f, err, "client1 has used all its epochs")
	})
}
