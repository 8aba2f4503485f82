package core

import "slices"

// floors has each origin and epoch of a Table, with a Seq that none of their transactions is below.
// A server retains 100,000 transactions, and without that bound it would scan them all whenever one
// client's low-water mark rises. The old mark is no such bound, because an outcome lookup puts a
// finished transaction into the table again. floors is only a cache, and no part of the state.
type floors map[uint32]uint32

// maxScanned is the length up to which a table needs no floors.
const maxScanned = 32

// lower makes the bound hold for tx.
func (f floors) lower(tx TxID) {
	if floor, ok := f[tx.source()]; !ok || tx.Seq < floor {
		f[tx.source()] = tx.Seq
	}
}

// updateFloors accounts for a new transaction. It drops the cache if most of its clients have left
// the table, so the cache does not grow with age.
func (t *Table[T]) updateFloors(tx TxID) {
	t.floors.lower(tx)
	if len(t.floors) > 2*t.Len() {
		t.floors = nil
	}
}

// deleteUpTo removes the transactions of tx's origin and epoch up to low.
func (t *Table[T]) deleteUpTo(tx TxID, low uint32) {
	if t.Len() <= maxScanned {
		t.deleteByScan(tx, low)
		return
	}
	if t.floors == nil {
		t.floors = floors{}
		for _, other := range t.ids.list {
			t.floors.lower(other)
		}
	}
	floor, ok := t.floors[tx.source()]
	switch {
	case !ok || floor > low: // the table has none of them
		return
	case low-floor < uint32(t.Len()):
		t.deleteByLookup(tx, floor, low)
	default: // there are more IDs than entries
		t.deleteByScan(tx, low)
	}
	t.floors[tx.source()] = low // low+1 could overflow
}

// deleteByScan is deleteUpTo at a cost in proportion to the table's length.
func (t *Table[T]) deleteByScan(tx TxID, low uint32) {
	for i := t.Len() - 1; i >= 0; i-- {
		if other := t.ids.list[i]; other.source() == tx.source() && other.Seq <= low {
			t.Delete(other)
		}
	}
}

// deleteByLookup is deleteUpTo at a cost in proportion to low-floor. It deletes in the same order
// as deleteByScan, because the order of the remaining entries is that of a compacted log, and must
// not depend on a cache (mutant core-lookup-reorders-table).
func (t *Table[T]) deleteByLookup(tx TxID, floor, low uint32) {
	var positions []int
	for n := range low - floor + 1 {
		tx.Seq = floor + n
		if i := t.ids.find(tx); i >= 0 {
			positions = append(positions, i)
		}
	}
	slices.Sort(positions)
	for _, i := range slices.Backward(positions) {
		t.Delete(t.ids.list[i])
	}
}
