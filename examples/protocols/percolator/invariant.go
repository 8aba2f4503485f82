package percolator

import (
	"fmt"

	"paxoscommit/core"
	"paxoscommit/protocol"
)

// Invariant checks the snapshot reads. No built-in property does: the simulator's clients read
// under locks, and never at a timestamp.
func (Protocol) Invariant(machines []core.Machine) error {
	commitTS := map[core.TxID]int{}
	for tx, k := range protocol.States[*key](machines) {
		switch other := commitTS[tx.ID()]; {
		case k.skipped:
			return fmt.Errorf("a read in %v missed the committed %v", tx.Self(), tx.ID())
		case k.outcome != core.Committed: // only a commit has a timestamp to check
		case k.commitTS <= k.lastRead:
			return fmt.Errorf("%v commits at %d, but a read in %v at %d missed it",
				tx.ID(), k.commitTS, tx.Self(), k.lastRead)
		case other != 0 && other != k.commitTS:
			return fmt.Errorf("%v commits at both %d and %d", tx.ID(), other, k.commitTS)
		default:
			commitTS[tx.ID()] = k.commitTS
		}
	}
	return nil
}
