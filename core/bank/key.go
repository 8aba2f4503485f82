package bank

import "encoding/binary"

// AppendKey appends a canonical encoding of the state. Banks with the same accounts and
// transactions have equal keys if their future behavior is the same.
func (b *Bank) AppendKey(dst []byte) []byte {
	n := len(b.balance)
	for n > 0 && b.balance[n-1] == b.opening {
		n--
	}
	dst = binary.AppendUvarint(dst, uint64(n))
	for _, balance := range b.balance[:n] {
		dst = binary.AppendVarint(dst, balance)
	}
	dst = binary.AppendUvarint(dst, uint64(b.held.Len()))
	var buf [8]int32
	for _, i := range b.held.Sorted(buf[:0]) {
		tx, st := b.held.At(int(i))
		dst = binary.AppendUvarint(tx.AppendKey(dst), uint64(st.bal)|uint64(st.branch)<<32)
		if b.MariaDB {
			dst = append(dst, byte(st.session))
		}
	}
	return b.standby.appendKey(b.appendRows(b.over.AppendKey(dst)))
}
