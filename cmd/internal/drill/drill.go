package drill

import (
	"errors"
	"fmt"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/harness"
)

// ErrStep means that the run ended before the failure could be injected.
var ErrStep = errors.New("drill: no such step")

// Failure lists the roles whose nodes crash permanently (Die), or are partitioned away (Cut).
type Failure struct {
	Die []core.Role
	Cut []core.Role
}

// When reports whether to inject the failure before next is delivered. next is nil at the end of
// the run. Both arguments contain only messages that costs.Counts counts.
type When func(delivered []core.Message, next *core.Message) bool

// Before injects the failure before message i, counted from 0. The position after the last message
// is the end.
func Before(i int) When {
	return func(delivered []core.Message, _ *core.Message) bool { return len(delivered) == i }
}

// AtEnd injects the failure after the last message.
func AtEnd(_ []core.Message, next *core.Message) bool { return next == nil }

// State is the final state of a resource manager. The zero value means none.
type State uint8

// The states.
const (
	NoState   State = iota
	Untouched       // it has not voted, and needs no outcome
	Blocked         // in doubt: it is prepared, and holds its locks
	Committed
	Aborted
	Dead
	numStates
)

// String returns the state's name.
func (s State) String() string {
	if s >= numStates {
		return fmt.Sprintf("state%d", uint8(s))
	}
	return [...]string{"none", "untouched", "blocks", "commits", "aborts", "dead"}[s]
}

// Result is the effect of a failure.
type Result struct {
	Delivered []core.Message     // the protocol's messages before the failure, in order
	Next      *core.Message      // the message that was due next; nil at the end
	RMs       []State            // by number
	Far       core.Set           // the partitioned resource managers
	Schedule  *harness.Schedule  // the whole run, for replay
	Failed    int                // the number of actions before the failure
	Last      int                // the number of actions up to the last vote or outcome
	Broken    *checker.Violation // the violation, or nil
}

// Of returns the state of the surviving resource managers on one side of the partition, and whether
// they all agree.
func (r *Result) Of(far bool) (State, bool) {
	state, same := NoState, true
	for i, s := range r.RMs {
		if s == Dead || r.Far.Has(uint8(i+1)) != far {
			continue
		}
		same = same && (state == NoState || state == s)
		state = s
	}
	return state, same
}

// Splits reports whether atomicity is violated: one resource manager committed, and another
// aborted.
func (r *Result) Splits() bool {
	var committed, aborted bool
	for _, s := range r.RMs {
		committed = committed || s == Committed
		aborted = aborted || s == Aborted
	}
	return committed && aborted
}

// NewConfig returns a configuration in which client 1 submits one transaction of all resource
// managers to rm1. Timing is synchronous: a process times out only on a crashed or partitioned
// peer.
func NewConfig(p core.Protocol, s core.Sizes) (*harness.Config, error) {
	least, most := p.Limits()
	l, err := core.NewLayout(s.Clamp(least, most))
	if err != nil {
		return nil, err
	}
	work := bank.Work{Read: bank.FullSet(l.RMs)}
	c := &harness.Config{
		Protocol: p, Layout: *l, Timing: harness.Synchronous, Accounts: l.RMs, Opening: 100,
		LoseMajority: true,
		Txns: []checker.Txn{{
			ID: core.TxID{Origin: 1, Seq: 1}, RM: 1, Members: core.FullSet(l.RMs), Work: work,
		}},
	}
	return c, c.Validate()
}
