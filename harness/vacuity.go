package harness

import (
	"errors"
	"fmt"

	"paxoscommit/checker"
)

// ErrIdle means that a protocol commits nothing although nothing fails. Such a protocol breaks
// hardly any property, which proves nothing.
var ErrIdle = errors.New("harness: no transaction commits in a fault-free run")

// CheckCommits lets the clients of a configuration ask for their transactions, one after the other,
// while nothing fails. If none is committed, although the accounts hold enough for one, the error
// is ErrIdle. It also names the property that was broken, if one was.
func CheckCommits(c *Config) error {
	faultFree, possible := *c, false
	for i := range c.Txns {
		possible = possible || c.Txns[i].Work.Amount <= c.Opening
	}
	if !possible {
		return nil
	}
	faultFree.Budget = c.Timing.AnyFaults() // but Continue only lets timers fire, when nothing else moves
	w := NewWorld(&faultFree)
	for i := w.Find(Begin, 0); i >= 0 && w.Violation() == nil; i = w.Find(Begin, 0) {
		w.Do(Begin, i)
		w.Continue(nil)
		if w.monitor.Reached().Has(checker.SawCommit) {
			return nil
		}
	}
	if v := w.Violation(); v != nil {
		return fmt.Errorf("%w: %v", ErrIdle, v)
	}
	return ErrIdle
}
