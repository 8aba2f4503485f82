package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
)

const (
	magic      = "PXL2"
	oldMagic   = "PXL1" // of frames without an endMark
	summary    = "PXLS" // of a snapshot of all frames up to its number
	headerSize = 24
	// The length is the bytes of a header from lengthAt up to numberAt, where the frame number begins.
	lengthAt, numberAt = 4, 8
	// endMark is the last byte of a payload. It is nonzero, so an unwritten last sector can be
	// distinguished from a corrupt one, however little of the frame it holds.
	endMark = 0xff
)

// MaxFrame limits the payload of one frame, in bytes.
const MaxFrame = 1 << 28

var (
	errShort = errors.New("wal: truncated frame")
	errBad   = errors.New("wal: invalid frame")
)

// isNewer reports whether b starts with the magic of a later format, whose layout is unknown.
func isNewer(b []byte) bool {
	return len(b) > 3 && string(b[:3]) == magic[:3] && b[3] > magic[3] && b[3] <= '9'
}

// appendFrame appends a frame with this payload. It may write into the memory after the payload.
func appendFrame(dst []byte, magic string, number uint64, payload []byte) []byte {
	table := crc32.MakeTable(crc32.Castagnoli)
	start := len(dst)
	payload = append(payload, endMark)
	dst = append(dst, magic...)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(payload)))
	dst = binary.LittleEndian.AppendUint64(dst, number)
	dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(payload, table))
	dst = binary.LittleEndian.AppendUint32(dst, crc32.Checksum(dst[start:], table))
	return append(dst, payload...)
}

// header checks the header that b starts with, and returns the number of the frame and the length
// of its payload.
func header(b []byte) (number uint64, length int, ok bool) {
	table := crc32.MakeTable(crc32.Castagnoli)
	if len(b) < headerSize || !isSummary(b) && string(b[:4]) != magic && string(b[:4]) != oldMagic ||
		crc32.Checksum(b[:20], table) != binary.LittleEndian.Uint32(b[20:]) {
		return 0, 0, false
	}
	size := binary.LittleEndian.Uint32(b[lengthAt:])
	return binary.LittleEndian.Uint64(b[numberAt:]), int(size), size <= MaxFrame
}

// frame is a complete, verified frame.
type frame struct {
	number  uint64
	summary bool // a snapshot of all frames up to its number
	payload []byte
}

// parseFrame returns the frame that b starts with. Its number must be want, except that a summary
// may take the place of frame 1. The errors are errShort and errBad.
func parseFrame(b []byte, want uint64) (frame, error) {
	if len(b) < headerSize {
		return frame{}, errShort
	}
	number, length, ok := header(b)
	f := frame{number: number, summary: isSummary(b)}
	switch {
	case !ok || number != want && (!f.summary || want != 1 || number == 0):
		return f, errBad
	case len(b) < headerSize+length:
		return f, errShort
	}
	f.payload = b[headerSize : headerSize+length]
	table := crc32.MakeTable(crc32.Castagnoli)
	if crc32.Checksum(f.payload, table) != binary.LittleEndian.Uint32(b[16:]) {
		return f, errBad
	}
	if string(b[:4]) == oldMagic {
		return f, nil
	}
	if length == 0 || f.payload[length-1] != endMark {
		return f, errBad
	}
	f.payload = f.payload[:length-1]
	return f, nil
}

// isSummary reports whether b starts with the magic of a summary.
func isSummary(b []byte) bool { return bytes.HasPrefix(b, []byte(summary)) }

// appendEntry appends an entry to a payload.
func appendEntry(dst, entry []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(entry))), entry...)
}

// eachEntry calls f for every entry of a payload.
func eachEntry(payload []byte, f func(entry []byte) error) error {
	for len(payload) > 0 {
		size, n := binary.Uvarint(payload)
		if n <= 0 || size > uint64(len(payload)-n) {
			return errBad
		}
		if err := f(payload[n : n+int(size)]); err != nil {
			return err
		}
		payload = payload[n+int(size):]
	}
	return nil
}
