package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

// The logs in testdata/cd33b243 were written by that commit. Each has a compacted frame, and later
// ones. A copy of this example that has another header needs logs of its own.
//
// Before the compaction, client 1 moved 5 from account 100 to 200, had an overdraft aborted, and
// moved 7 from 101 to 201, which is still prepared on shard 2. After it, client 2 moved 11 from 102
// to 202, and 13 from 103 to 203, which is still prepared on shard 1.
func TestLogsOfEarlierVersionOpenWhole(t *testing.T) {
	withFixture(t, func(f *fixture) {
		for _, p := range testNodes {
			name := p.String() + ".wal"
			content, err := os.ReadFile(filepath.Join("testdata", "cd33b243", name))
			require.NoError(f, err)
			require.NoError(f, os.WriteFile(filepath.Join(f.dir, name), content, 0o600))
		}

		// Only the servers' logs can tell that the prepared branches are committed.
		f.start(testNodes...)
		time.Sleep(takeOverLimit)
		f.restart(testNodes...)

		for _, client := range testClients {
			origin := uint16(client.number)
			used := core.TxID{Origin: origin, Epoch: 1, Seq: 2}
			require.Empty(f, f.ask(stageRequest{used, 1, amounts{100: 1}}, client), "staged twice")
			for server := range core.FullSet(servers).All() {
				again := claim{Origin: origin, Epoch: 1, Owner: "another"}
				replies := f.ask(epochRequest{server, again}, client)
				require.Len(f, replies, 1)
				require.NotEqual(f, again, replies[0].(epochReply).Claim, "granted twice")
			}
		}

		read := amounts{100: 0, 101: 0, 102: 0, 103: 0, 200: 0, 201: 0, 202: 0, 203: 0}
		want := amounts{100: 95, 101: 93, 102: 89, 103: 87, 200: 105, 201: 107, 202: 111, 203: 113}
		require.Equal(f, want, f.commit(f.client(), read))
	})
}
