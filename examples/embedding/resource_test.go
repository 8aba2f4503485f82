package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const pastExpiry = stageTimeout + 2*scanEvery

func TestTransactionIsStagedAtMostOnce(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(shard1)
		first := f.ask(staging(1), client1)
		require.Len(f, first, 1)
		require.Equal(f, first, f.ask(staging(1), client1), "a retry gets the same reply")
		time.Sleep(pastExpiry)
		require.Empty(f, f.ask(staging(1), client1), "after it has expired")
		f.restart(shard1)
		require.Empty(f, f.ask(staging(1), client1), "after a crash")
		require.Len(f, f.ask(staging(2), client1), 1)
	})
}

func TestOnlyUnpreparedBranchLosesItsLocks(t *testing.T) {
	withFixture(t, func(f *fixture) {
		refusal := func(seq uint32) string { return f.ask(staging(seq), client1)[0].(stageReply).Refusal }
		f.start(shard1)
		require.Empty(f, refusal(1))
		require.Equal(f, "account 100 is locked by c1.1", refusal(2))
		time.Sleep(pastExpiry)
		require.Empty(f, refusal(3))
		require.NotEmpty(f, f.ask(request(3), server1))
		f.restart(shard1)
		time.Sleep(pastExpiry)
		require.Equal(f, "account 100 is locked by c1.3", refusal(4))
	})
}

func TestRestartedShardRepeatsItsVote(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(shard1)
		f.ask(staging(1), client1)
		vote := f.ask(request(1), server2)[0]
		f.restart(shard1)
		require.Equal(f, []message{vote, vote}, f.received(server2), "once for each start")
	})
}

func TestShardWithoutBranchDoesNotVote(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(shard1)
		f.ask(staging(1), client1)
		f.restart(shard1)
		require.Empty(f, f.ask(request(1), server2))
	})
}
