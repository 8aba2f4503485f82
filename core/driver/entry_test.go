package driver

import (
	"errors"
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// entries has one of each type, with every field set.
func entries() []Entry {
	tx := core.TxID{Origin: 1, Epoch: 2, Seq: 3}
	return []Entry{
		{Type: EntryRecord, Record: core.Record{
			Type: core.RecordAcceptor, Val: core.Aborted,
			Role: core.Role{Kind: core.Acceptor, ID: 15, Replica: 7},
			Bal:  1<<32 - 1, MBal: 1<<32 - 2, Low: 1<<32 - 3, Tx: tx, Members: ^core.Set(0),
			Votes:  core.Votes{Prepared: core.SetOf(1, 64), Aborted: core.SetOf(2)},
			Joined: core.SetOf(9),
		}},
		{Type: EntryRecord, Record: core.Record{Type: core.Own[core.RecordType]("Slot"), Tx: tx}},
		{Type: EntryStart, Starts: 3},
		{Type: EntryRecord, Record: core.Record{Type: core.RecordForget, Tx: tx}, Last: 1<<32 - 1},
	}
}

func TestEntriesRoundTrip(t *testing.T) {
	for _, e := range entries() {
		text := e.Append(nil)
		got, err := ParseEntry(text)
		require.NoError(t, err)
		require.Equal(t, e, got)
		for i := range text {
			_, err := ParseEntry(text[:i])
			require.ErrorIs(t, err, ErrEntry, "cut to %d bytes", i)
		}
		_, err = ParseEntry(append(text, 0))
		require.ErrorIs(t, err, ErrEntry, "a byte too many")
	}
	_, err := ParseEntry([]byte{versioned | Version, 4, 1, 3, 0})
	require.ErrorIs(t, err, ErrEntry, "of a bank")
}

// A span has no meaning in other entries.
func TestOnlyForgetEntriesHaveSpans(t *testing.T) {
	forget := core.Record{Type: core.RecordForget, Tx: core.TxID{Origin: 1, Seq: 3}}
	accepted := forget
	accepted.Type = core.RecordAcceptor
	for _, e := range []Entry{
		{Type: EntryRecord, Record: forget, Last: 3},
		{Type: EntryRecord, Record: accepted, Last: 5},
		{Type: EntryStart, Starts: 1, Last: 5},
	} {
		_, err := ParseEntry(e.Append(nil))
		require.ErrorIs(t, err, ErrEntry, "%+v", e)
	}
	span := Entry{Type: EntryRecord, Record: forget, Last: 5}
	_, err := ParseEntry(append([]byte{versioned | Version, byte(entrySpan), 9}, span.Append(nil)...))
	require.ErrorIs(t, err, ErrEntry, "a span of spans")
}

func FuzzParseEntry(f *testing.F) {
	for _, e := range entries() {
		f.Add(e.Append(nil))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		e, err := ParseEntry(text)
		if err != nil {
			require.True(t, errors.Is(err, ErrEntry) || errors.Is(err, ErrNewer))
			return
		}
		again, err := ParseEntry(e.Append(nil))
		require.NoError(t, err)
		require.Equal(t, e, again)
	})
}

// Each entry has one encoding, and no number wraps around.
func TestEntryThatAppendCannotWriteIsRejected(t *testing.T) {
	forget := core.Record{Type: core.RecordForget, Tx: core.TxID{Origin: 1, Seq: 3}}
	addressed := forget.AsMessage()
	addressed.To = core.Role{Kind: core.RM, ID: 1}
	span := AppendNumbers([]byte{versioned | Version, byte(entrySpan)}, 1<<32)
	wrapped := AppendNumbers([]byte{versioned | Version, byte(entrySpan)}, 1<<32+5)
	record := func() []byte { return AppendHead(nil, EntryRecord, 0) }
	for name, text := range map[string][]byte{
		"too many starts":             AppendNumbers(AppendHead(nil, EntryStart, 0), 1<<31),
		"a span that ends at 0":       appendRecord(span, &forget, 0),
		"a span that ends too late":   appendRecord(wrapped, &forget, 0),
		"a field that no record has":  appendFields(record(), &addressed),
		"a field whose value is zero": AppendNumbers(record(), 0b11, uint64(core.RecordForget), 0),
	} {
		_, err := ParseEntry(text)
		require.ErrorIs(t, err, ErrEntry, name)
	}
}
