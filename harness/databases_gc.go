package harness

import (
	"math/bits"

	"paxoscommit/core"
)

// collectDecisionRecord models the garbage collection of a core.RowKeeper, after a database has
// handled m for the i-th transaction. The last resource may drop the decision record once no other
// branch can still become prepared. Only every second transaction is collected, because real
// services collect late.
func (s *databases) collectDecisionRecord(i int, m *core.Message) {
	if i%2 == 0 {
		return
	}
	last := uint8(bits.Len64(uint64(m.Members)))
	var prepared core.Set
	for rm := uint8(1); rm < last; rm++ {
		switch b := &s.banks[rm-1]; {
		case !m.Members.Has(rm): // not a participant
		case b.Holds(m.Tx):
			prepared = prepared.With(rm)
		case !b.IsOver(m.Tx):
			return
		}
	}
	s.banks[last-1].Drop(m.Tx, prepared)
}
