package main

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

// A killed node leaves entries, and even a file name, that were never synced.
func TestStartSyncsWhatItReplays(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var synced []string
		f.onSync = func(name string) error { synced = append(synced, name); return nil }
		f.start(shard1)
		require.NoError(f, f.kill(shard1))
		want := []string{"shard1.wal.new", ".", "shard1.wal"}
		if runtime.GOOS == "windows" {
			want = slices.Delete(want, 1, 2)
		}
		require.Equal(f, want, synced)
	})
}

// logWithPromise returns the log of a stopped server 1, whose last entry promises ballot 2.
func (f *fixture) logWithPromise() (path string, content []byte) {
	f.start(server1)
	f.ask(phase1a(2), server2)
	require.NoError(f, f.kill(server1))
	path = filepath.Join(f.dir, "server1.wal")
	content, err := os.ReadFile(path)
	require.NoError(f, err)
	return path, content
}

func TestStartDropsTornTail(t *testing.T) {
	withFixture(t, func(f *fixture) {
		path, intact := f.logWithPromise()
		for _, torn := range [][]byte{intact[:len(intact)-1], slices.Concat(intact, make([]byte, 512))} {
			require.NoError(f, os.WriteFile(path, torn, 0o600))
			f.start(server1)
			f.ask(phase1a(8), server2)
			f.restart(server1)
			require.Equal(f, core.MsgRejected, f.ask(phase1a(5), server2)[0].(paxos).Type)
			require.NoError(f, f.kill(server1))
		}
	})
}

func TestStartRefusesForeignOrDamagedLog(t *testing.T) {
	withFixture(t, func(f *fixture) {
		path, intact := f.logWithPromise()
		for _, c := range []struct{ old, new, want string }{
			{"server1", "server2", "header"},
			{"acceptors=3", "acceptors=5", "header"},
			{`cluster="test"`, `cluster="staging"`, "header"},
			{"rms=64", "rms=2", "header"},
			{schema, "", "header"},
			{string(intact), "", "header"},
			{"\n\x00", "\n\x01", "damaged"}, // the length of the first entry
			{"Balances", "Bolances", "damaged"},
		} {
			content := bytes.Replace(intact, []byte(c.old), []byte(c.new), 1)
			require.NoError(f, os.WriteFile(path, content, 0o600))
			f.start(server1)
			require.ErrorContains(f, f.kill(server1), c.want, c.old)
			require.ErrorContains(f, newWAL(server1, f.disk()).create(), "already exists")
			after, err := os.ReadFile(path)
			require.NoError(f, err)
			require.Equal(f, string(content), string(after))
		}
	})
}
