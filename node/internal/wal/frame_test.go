package wal

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// replay opens a log with this content, and returns its entries and the length of its torn tail.
func replay(data []byte) (entries []string, cut int64, err error) {
	l := &Log{identity: "rm1", file: &memoryFile{cache: data}}
	err = l.read(collect(&entries))
	return entries, l.cut, err
}

func payloadOf(entry string) []byte { return appendEntry(nil, []byte(entry)) }

func identityFrame() []byte { return appendFrame(nil, magic, 0, []byte("rm1")) }

// appendHeader appends a header with a valid checksum, as the package comment describes it.
func appendHeader(dst []byte, magic string, number uint64, length int, sum uint32) []byte {
	h := binary.LittleEndian.AppendUint32([]byte(magic), uint32(length))
	h = binary.LittleEndian.AppendUint64(h, number)
	h = binary.LittleEndian.AppendUint32(h, sum)
	return append(dst, binary.LittleEndian.AppendUint32(h, checksum(h))...)
}

// appendUnmarked appends a frame without an endMark.
func appendUnmarked(dst []byte, magic string, number uint64, payload []byte) []byte {
	return append(appendHeader(dst, magic, number, len(payload), checksum(payload)), payload...)
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// A lost, repeated or misplaced write leaves frames whose checksums are valid.
func TestFramesMustBeConsecutive(t *testing.T) {
	type head struct {
		magic  string
		number uint64
	}
	for name, c := range map[string]struct {
		frames []head
		want   error
	}{
		"consecutive":           {[]head{{magic, 1}, {magic, 2}}, nil},
		"after a summary":       {[]head{{summary, 7}, {magic, 8}}, nil},
		"first frame lost":      {[]head{{magic, 2}}, ErrCorrupt},
		"later frame lost":      {[]head{{magic, 1}, {magic, 3}}, ErrCorrupt},
		"repeated":              {[]head{{magic, 1}, {magic, 1}}, ErrCorrupt},
		"summary after entries": {[]head{{magic, 1}, {summary, 7}}, ErrCorrupt},
		"summary of nothing":    {[]head{{summary, 0}}, ErrCorrupt},
	} {
		data := identityFrame()
		for _, h := range c.frames {
			data = appendFrame(data, h.magic, h.number, payloadOf("a"))
		}
		_, _, err := replay(data)
		require.ErrorIs(t, err, c.want, name)
	}
}

func TestMalformedFrameWithValidChecksumsIsCorrupt(t *testing.T) {
	for name, frame := range map[string][]byte{
		"unknown magic":          appendFrame(nil, "PXLX", 1, payloadOf("a")),
		"no payload":             appendUnmarked(nil, magic, 1, nil),
		"no end mark":            appendUnmarked(nil, magic, 1, []byte{1, 'a', 0}),
		"entry exceeds payload":  appendFrame(nil, magic, 1, []byte{2, 'a'}),
		"entry length truncated": appendFrame(nil, magic, 1, []byte{0x80}),
		"entry length overflows": appendFrame(nil, magic, 1, bytes.Repeat([]byte{0x80}, 11)),
	} {
		l := &Log{identity: "rm1", file: &memoryFile{cache: append(identityFrame(), frame...)}}
		err := l.read(func(entry []byte) error {
			require.Fail(t, "an entry was replayed", "%s: %q", name, entry)
			return nil
		})
		require.ErrorIs(t, err, ErrCorrupt, name)
	}
}

// Sync must not acknowledge a frame that Open would reject.
func TestWriterAndReaderAgreeOnMaxFrame(t *testing.T) {
	for length, want := range map[int]bool{MaxFrame: true, MaxFrame + 1: false} {
		_, _, ok := header(appendHeader(nil, magic, 1, length, 0))
		require.Equal(t, want, ok, length)
	}
	l, _ := newFile(t).restart(t)
	l.pending = make([]byte, MaxFrame) // too long with its endMark; Append would copy it
	_, err := l.Sync()
	require.ErrorContains(t, err, "want at most")
}

// Only a valid header after an unwritten sector shows that durable data is damaged.
func TestMagicInEntryIsNoFrame(t *testing.T) {
	data := identityFrame()
	begin := len(data)
	data = appendFrame(data, magic, 1, payloadOf(strings.Repeat(magic, 200)))
	clear(data[begin:sectorSize])
	_, cut, err := replay(bytes.Clone(data))
	require.NoError(t, err)
	require.EqualValues(t, len(data)-begin, cut)
	_, _, err = replay(appendFrame(data, magic, 2, payloadOf("a")))
	require.ErrorIs(t, err, ErrCorrupt)
}

func TestFrameAfterZerosIsNeverTruncated(t *testing.T) {
	for zeros := 1; zeros <= headerSize; zeros++ {
		data := identityFrame()
		fill := sectorSize - zeros - len(data) - headerSize - 3 // its length, and the endMark
		data = appendFrame(data, magic, 1, payloadOf(strings.Repeat("x", fill)))
		data = append(data, make([]byte, zeros)...)
		require.Len(t, data, sectorSize)
		_, _, err := replay(appendFrame(data, magic, 2, payloadOf("a")))
		require.ErrorIs(t, err, ErrCorrupt, zeros)
	}
}
