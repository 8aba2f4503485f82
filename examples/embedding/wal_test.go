package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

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

// A disk can store the pages of an unsynced write in any order.
func TestStartDropsLastSyncWithHole(t *testing.T) {
	w := newWAL(shard1, realDisk(t.TempDir()))
	require.NoError(t, w.create())
	f, err := w.disk.open(w.name, os.O_RDWR)
	require.NoError(t, err)
	defer f.Close()
	_, err = io.ReadAll(f)
	require.NoError(t, err)
	for range 100 {
		w.appendRecord(record{Balances: amounts{100: 1}})
	}
	require.NoError(t, w.sync())
	_, err = f.Write(make([]byte, 512))
	require.NoError(t, err)

	requireEmpty := func(rec record) { require.Zero(t, rec) }
	require.NoError(t, newWAL(shard1, w.disk).read(nil, requireEmpty))
	require.ErrorContains(t, w.read(nil, requireEmpty), "lost synced entries", "its writer knows")
}

// A bad sector at the end of the log covers many acknowledged syncs, and leaves no intact frame.
func TestStartRefusesZerosAcrossSyncs(t *testing.T) {
	dir := t.TempDir()
	w := newWAL(shard1, realDisk(dir))
	require.NoError(t, w.create())
	path := filepath.Join(dir, w.name)
	created, err := os.ReadFile(path)
	require.NoError(t, err)
	for range 2 {
		w.appendRecord(record{Balances: amounts{100: 1}})
		require.NoError(t, w.sync())
	}
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	clear(content[len(created)+framePrefix:])
	require.NoError(t, os.WriteFile(path, content, 0o600))
	require.ErrorContains(t, newWAL(shard1, w.disk).read(nil, func(record) {}), "damaged")
}

func TestLastFrameMayLoseAnySector(t *testing.T) {
	const length = 0x333 // its halves are lengths too
	frame := append(binary.BigEndian.AppendUint32(nil, length), bytes.Repeat([]byte{7}, 4+length)...)
	dir := t.TempDir()
	w := newWAL(shard1, realDisk(dir))
	for offset := sectorSize - framePrefix; offset <= sectorSize; offset++ {
		w.header = strings.Repeat("h", offset-1)
		for lost := 0; lost < offset+len(frame); lost += sectorSize {
			content := append([]byte(w.header+"\n"), frame...)
			clear(content[max(lost, offset):min(lost+sectorSize, len(content))])
			require.NoError(t, os.WriteFile(filepath.Join(dir, w.name), content, 0o600))
			_, err := w.readFrames()
			require.NoError(t, err, "offset %d, lost %d", offset, lost)
		}
	}
}

func TestOversizedCompactionKeepsLog(t *testing.T) {
	w := newWAL(shard1, realDisk(t.TempDir()))
	require.NoError(t, w.create())
	w.maxFrame = int64(w.compacted)
	err := w.rewrite(func() { w.appendRecord(record{Balances: amounts{100: 1}}) })
	require.ErrorContains(t, err, "exceeds")
	require.NoError(t, newWAL(shard1, w.disk).read(nil, func(rec record) { require.Zero(t, rec) }))
}

func TestCompactionWaitsUntilLogHasDoubled(t *testing.T) {
	w := newWAL(shard1, realDisk(t.TempDir()))
	all := amounts{}
	for a := range account(10_000) {
		all[a] = 1
	}
	for range 2 {
		require.NoError(t, w.rewrite(func() { w.appendRecord(record{Balances: all}) }))
		for range 500 {
			w.appendRecord(record{Balances: amounts{100: 1}})
		}
		require.NoError(t, w.sync())
		require.False(t, w.hasGrown())
		w.appendRecord(record{Balances: all})
		require.NoError(t, w.sync())
		require.True(t, w.hasGrown())
	}
}

func TestWriteAppliesWhatReplayRestores(t *testing.T) {
	live := &resource{branches: map[core.TxID]branch{}}
	n := node{wal: newWAL(shard1, realDisk(t.TempDir())), resource: live, roundTrip: newRoundTrip()}
	require.NoError(t, n.wal.create())
	n.write(record{Prepared: &branch{Members: core.SetOf(1), expires: time.Now()}})
	require.NoError(t, n.wal.sync())

	replayed := &resource{branches: map[core.TxID]branch{}}
	require.NoError(t, n.wal.read(nil, replayed.apply))
	require.Len(t, replayed.branches, 1)
	require.Equal(t, replayed, live)
}

func TestStartIgnoresInterruptedCompaction(t *testing.T) {
	withFixture(t, func(f *fixture) {
		path, content := f.logWithPromise()
		require.NoError(f, os.WriteFile(path+".new", bytes.Repeat(content, 3), 0o600))
		f.start(server1)
		f.restart(server1)
	})
}

// A renamed field would silently lose its data. After a change of the header, delete the file, and
// this test stores a new one.
func TestStoredLogIsReadWhole(t *testing.T) {
	tx := core.TxID{Origin: 1, Epoch: 2, Seq: 3}
	prepared := branch{stageReply{tx, 1, amounts{100: 95}, "a reason"}, core.SetOf(1, 2), time.Time{}}
	want := entry{[]byte{1}, record{&claim{1, 2, "owner"}, &tx, &tx, &prepared, amounts{101: 7}}}
	w := newWAL(shard1, realDisk("testdata"))
	var got entry
	takeEntry := func(b []byte) error { got.Driver = b; return nil }
	err := w.read(takeEntry, func(rec record) { got.Record = rec })
	if errors.Is(err, os.ErrNotExist) {
		require.NoError(t, w.rewrite(func() { w.append(want) }))
		t.Fatal("stored a new log in testdata: commit it, and run the test again")
	}
	require.NoError(t, err)
	require.Equal(t, want, got)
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
			{string(intact), string(intact[:200]), "lost synced entries"},
			{"\n\x00", "\n\x01", "damaged"}, // the length of the first frame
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
