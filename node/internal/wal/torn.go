package wal

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// sectorSize is the unit that a disk writes atomically, or a divisor of it.
const sectorSize = 512

// remainder is what a file holds after its last valid frame.
type remainder struct {
	data []byte
	at   position
}

// isTorn reports whether a crash during the write of one frame explains the remainder. Such a crash
// leaves a prefix of that frame, in which any sectors may read as zeros.
//
// It leaves nothing beyond the frame, because the next write begins only after a sync. So more
// bytes prove that the frame was acknowledged, even if they are zeros (mutant wal-loss-is-torn).
func (r remainder) isTorn() bool {
	if _, err := parseFrame(r.data, r.at.number); err == nil || !r.fitsHeader() {
		return false
	}
	least, most := r.lengthBounds()
	switch size := int64(len(r.data) - headerSize); {
	case least > MaxFrame || size > most:
		return false
	case least != most:
		return !hasFrame(r.data[1:])
	case size < most:
		return true
	}
	last := len(r.data) - 1
	if bytes.HasPrefix(r.data, []byte(magic)) && r.isWritten(last) && r.data[last] != endMark {
		return false
	}
	return r.hasUnwrittenSector()
}

func (r remainder) hasUnwrittenSector() bool {
	for i := 0; i < len(r.data); i += sectorSize {
		if !r.isWritten(i) {
			return true
		}
	}
	return !r.isWritten(len(r.data) - 1)
}

// isWritten reports whether byte i has certainly reached the disk: its sector is not all zeros.
func (r remainder) isWritten(i int) bool {
	if i >= len(r.data) {
		return false
	}
	begin := i - int((r.at.offset+int64(i))%sectorSize)
	sector := r.data[max(begin, 0):min(begin+sectorSize, len(r.data))]
	return bytes.Count(sector, []byte{0}) < len(sector)
}

// fitsHeader reports whether the written bytes of the header can be those of the next frame. A
// summary does not fit, because it was durable before its file became the log.
func (r remainder) fitsHeader() bool {
	fits := func(at int, want []byte) bool {
		for i, b := range want {
			if r.isWritten(at+i) && r.data[at+i] != b {
				return false
			}
		}
		return true
	}
	if _, _, ok := header(r.data); !ok && r.isWritten(0) && r.isWritten(headerSize-1) {
		return false
	}
	return (fits(0, []byte(magic)) || fits(0, []byte(oldMagic))) &&
		fits(numberAt, binary.LittleEndian.AppendUint64(nil, r.at.number))
}

// lengthBounds returns the payload lengths that the written bytes of the header allow.
func (r remainder) lengthBounds() (least, most int64) {
	for i := numberAt - 1; i >= lengthAt; i-- {
		low, high := byte(0), byte(0xff)
		if r.isWritten(i) {
			low, high = r.data[i], r.data[i]
		}
		least, most = least<<8|int64(low), most<<8|int64(high)
	}
	return least, most
}

// hasFrame reports whether b contains a valid frame header.
func hasFrame(b []byte) bool {
	for {
		i := bytes.Index(b, []byte(magic[:3]))
		if i < 0 {
			return false
		}
		if _, _, ok := header(b[i:]); ok {
			return true
		}
		b = b[i+1:]
	}
}

// pad lengthens the payload of a frame at this offset by up to 8 bytes, so that the length of the
// next frame shares a sector with the end of this one. If the last sectors of a log are lost, the
// length of the first damaged frame then survives, and isTorn can tell whether others followed
// (mutant wal-no-padding).
//
// The padding is a longer encoding of the first entry's length, which every version reads. There
// may be no room for it if that entry has 16 KiB or more.
func pad(payload []byte, offset int64) []byte {
	end := offset + int64(headerSize+len(payload)+1) // and its endMark
	extra := int((sectorSize-end%sectorSize)%sectorSize) + 1
	_, n := binary.Uvarint(payload)
	if extra > numberAt || n <= 0 || n+extra > binary.MaxVarintLen64 ||
		len(payload)+extra >= MaxFrame {
		return payload
	}
	padded := slices.Concat(payload[:n], make([]byte, extra), payload[n:])
	for i := range n + extra - 1 {
		padded[i] |= 0x80
	}
	return padded
}
