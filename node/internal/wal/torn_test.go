package wal

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A crash leaves any prefix of the last frame, without any subset of its sectors. The frame begins
// at every place in a sector, as in the logs of versions that did not pad.
func TestEveryCrashImageIsTorn(t *testing.T) {
	payload := payloadOf(strings.Repeat("entry\x00", 90))
	for _, frame := range [][]byte{
		appendFrame(nil, magic, 2, payload), appendUnmarked(nil, oldMagic, 2, payload),
	} {
		for shift := range sectorSize {
			if testing.Short() && shift > 1 && shift < sectorSize-3*headerSize {
				continue // no boundary is near an end of the frame
			}
			for lost := range 1 << ((shift+len(frame)-1)/sectorSize + 1) {
				image := bytes.Clone(frame)
				for i := range image {
					if lost>>((shift+i)/sectorSize)&1 == 1 {
						image[i] = 0
					}
				}
				for size := 1; size <= len(image); size++ {
					r := remainder{image[:size], position{int64(shift), 2}}
					if r.isTorn() == bytes.Equal(r.data, frame) {
						t.Fatalf("%s at %d, %d bytes, lost sectors %b", frame[:4], shift, size, lost)
					}
				}
			}
		}
	}
}

// Any subset of the sectors is zeroed, at every alignment. The log opens only if that has damaged
// nothing but the last frame.
func TestLostSectorsOfAcknowledgedFramesAreRefused(t *testing.T) {
	for shift := range sectorSize {
		disk := newFile(t)
		l, _ := disk.restart(t)
		want := append([]string{strings.Repeat("x", shift)},
			slices.Repeat([]string{strings.Repeat("vote", 20)}, 9)...)
		var last int // where the last frame begins
		for _, entry := range want {
			last = int(l.Size())
			put(t, l, entry)
		}
		sectors := (len(disk.saved)-1)/sectorSize + 1
		for lost := range 1 << sectors {
			image := bytes.Clone(disk.saved)
			for i := range sectors {
				if lost>>i&1 == 1 {
					clear(image[i*sectorSize : min((i+1)*sectorSize, len(image))])
				}
			}
			isTorn := bytes.Equal(image[:last], disk.saved[:last])
			got, _, err := replay(image)
			if !isTorn {
				require.ErrorIs(t, err, ErrCorrupt, "shift %d, lost sectors %b", shift, lost)
				continue
			}
			require.NoError(t, err)
			require.Equal(t, want[:len(want)-min(lost, 1)], got)
		}
	}
}

// In a log without padding, zeros from any byte on are refused, unless they begin with a frame, or
// with a sector that holds part of a length or only of the last frame.
func TestZerosFromEveryByte(t *testing.T) {
	for shift := range 40 {
		data := appendFrame(identityFrame(), magic, 1, payloadOf(strings.Repeat("x", 400+shift)))
		var begins []int
		for number := range uint64(4) {
			begins = append(begins, len(data))
			data = appendFrame(data, magic, 2+number, payloadOf("a short entry"))
		}
		for i, begin := range begins[:3] {
			for from := begin + 1; from < begins[i+1]; from++ {
				if begin < sectorSize && sectorSize < begin+numberAt {
					continue
				}
				image := bytes.Clone(data)
				clear(image[from:])
				_, _, err := replay(image)
				require.ErrorIs(t, err, ErrCorrupt, "frame at %d, zeros from %d", begin, from)
			}
		}
	}
}

func TestTailThatNoCrashLeavesIsRefused(t *testing.T) {
	frame := appendFrame(nil, magic, 1, payloadOf(strings.Repeat("x", 2*sectorSize)))
	clear(frame[100 : len(frame)-1])
	for name, tail := range map[string][]byte{
		"a line break":          []byte("\n"),
		"another frame number":  appendFrame(nil, magic, 2, payloadOf("a"))[:numberAt+1],
		"an impossible length":  appendHeader(nil, magic, 1, MaxFrame+1, 0)[:numberAt],
		"garbage, then zeros":   append([]byte("garbage"), make([]byte, 2*sectorSize)...),
		"one byte too many":     append(bytes.Clone(frame), 0),
		"another end mark":      append(bytes.Clone(frame[:len(frame)-1]), 1),
		"valid, with bad entry": appendFrame(nil, magic, 1, append(make([]byte, 2*sectorSize), 9)),
	} {
		_, _, err := replay(append(identityFrame(), tail...))
		require.ErrorIs(t, err, ErrCorrupt, name)
	}
}

func TestFrameAfterSummaryKeepsItsLength(t *testing.T) {
	l, _ := open(t, t.TempDir())
	defer l.Close()
	put(t, l, "a")
	// Without padding, the summary would end with its sector.
	entry := make([]byte, sectorSize-len(identityFrame())-headerSize-3)
	require.NoError(t, l.Compact(collect(&[]string{}), func(write func([]byte)) { write(entry) }))
	require.Greater(t, l.Size(), int64(sectorSize))
}

// A documented limit: dropped writes leave the same image as one long frame that was never written.
func TestDroppedWritesLookLikeCrash(t *testing.T) {
	disk := newFile(t)
	l, _ := disk.restart(t)
	kept := l.Size()
	put(t, l, "a")
	put(t, l, "b")
	clear(disk.saved[kept:])
	_, cut, err := replay(disk.saved)
	require.NoError(t, err)
	require.Equal(t, l.Size()-kept, cut)
}
