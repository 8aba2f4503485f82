package specs

import (
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"paxoscommit/checker/mc"
)

// Errors of this package.
var (
	// ErrSize is returned if a model cannot hold the number of resource managers, acceptors or
	// ballots.
	ErrSize = errors.New("specs: size out of range")
	// errInconsistent reports an atomicity violation: TCConsistent is false.
	errInconsistent = errors.New("specs: one resource manager committed, another aborted")
	// errNotTCommit reports a step that is neither a step of TCNext nor a stutter.
	errNotTCommit = errors.New("specs: not a step of TCommit")
)

// RMState is the state of a resource manager.
type RMState uint8

// The states of a resource manager.
const (
	Working RMState = iota
	Prepared
	Committed
	Aborted
)

// String is the state as TLA+ writes it, without the quotes.
func (s RMState) String() string {
	return [...]string{"working", "prepared", "committed", "aborted"}[s&3]
}

// maxRMs is the greatest number of resource managers in a model: 20! orbits still fit into 64 bits.
const maxRMs = 20

// RMStates is rmState: two bits per resource manager, the first in the lowest.
type RMStates uint64

// Of is rmState[rm].
func (r RMStates) Of(rm int) RMState { return RMState(r >> (2 * rm) & 3) }

// With is [rmState EXCEPT ![rm] = s].
func (r RMStates) With(rm int, s RMState) RMStates {
	return r&^(3<<(2*rm)) | RMStates(s)<<(2*rm)
}

// anyIs reports whether one of the first n resource managers is in state s.
func (r RMStates) anyIs(n int, s RMState) bool {
	const low = 0x5555555555555555 // one bit per resource manager
	diff := uint64(r) ^ low*uint64(s)
	return ^(diff|diff>>1)&low&(1<<(2*n)-1) != 0
}

// Format writes the states of the first n resource managers.
func (r RMStates) Format(n int) string {
	var b strings.Builder
	for rm := range n {
		fmt.Fprintf(&b, " rm%d=%v", rm+1, r.Of(rm))
	}
	return strings.TrimSpace(b.String())
}

// canCommit: every resource manager is prepared or committed.
func (r RMStates) canCommit(n int) bool { return !r.anyIs(n, Working) && !r.anyIs(n, Aborted) }

// notCommitted: no resource manager is committed.
func (r RMStates) notCommitted(n int) bool { return !r.anyIs(n, Committed) }

// Consistent is TCConsistent for n resource managers: nil, or [errInconsistent] with the states.
func (r RMStates) Consistent(n int) error {
	if r.anyIs(n, Committed) && r.anyIs(n, Aborted) {
		return fmt.Errorf("%w: %s", errInconsistent, r.Format(n))
	}
	return nil
}

// TCommitStep checks a step of n resource managers against [TCNext]_rmState. It returns nil for a
// step of TCNext or a stutter, and otherwise [errNotTCommit] with both states.
func TCommitStep(n int, before, after RMStates) error {
	if tcNext(n, before).allows(after) {
		return nil
	}
	return fmt.Errorf("%w: %s, then %s", errNotTCommit, before.Format(n), after.Format(n))
}

// tcSteps are the steps of [TCNext]_rmState from one state: those in which at most one resource
// manager changes, in a way that moves allows.
type tcSteps struct {
	before RMStates
	moves  uint16 // bit 4*from+to: a resource manager may go from one state to the other
}

func tcNext(n int, before RMStates) tcSteps {
	stay := uint16(1<<(5*Working) | 1<<(5*Prepared) | 1<<(5*Committed) | 1<<(5*Aborted))
	moves := stay | 1<<(4*Working+Prepared)
	if before.canCommit(n) {
		moves |= 1 << (4*Prepared + Committed)
	}
	if before.notCommitted(n) {
		moves |= 1<<(4*Working+Aborted) | 1<<(4*Prepared+Aborted)
	}
	return tcSteps{before, moves}
}

func (s tcSteps) allows(after RMStates) bool {
	diff := s.before ^ after
	at := bits.TrailingZeros64(uint64(diff)) &^ 1 & 63 // of the first that changes; 0 if none does
	return diff>>at <= 3 && s.moves>>(4*(s.before>>at&3)+after>>at&3)&1 == 1
}

// tCommit is the specification that commit protocols refine, with rms resource managers.
type tCommit struct{ rms int }

// newTCommit returns the model, or [ErrSize] unless rms is in 1..maxRMs.
func newTCommit(rms int) (*tCommit, error) {
	if err := inRange("resource managers", rms, maxRMs); err != nil {
		return nil, err
	}
	return &tCommit{rms: rms}, nil
}

func inRange(what string, n, most int) error {
	if n < 1 || n > most {
		return fmt.Errorf("%w: %d %s, not in 1..%d", ErrSize, n, what, most)
	}
	return nil
}

// tcAction is Prepare(RM), or Decide(RM) to the state To.
type tcAction struct {
	To RMState
	RM uint8
}

// String names the action of the specification.
func (a tcAction) String() string {
	if a.To == Prepared {
		return fmt.Sprintf("Prepare(rm%d)", a.RM+1)
	}
	return fmt.Sprintf("Decide(rm%d) %v", a.RM+1, a.To)
}

// Init is TCInit.
func (m *tCommit) Init() []RMStates { return []RMStates{0} }

// Actions is TCNext.
func (m *tCommit) Actions(s RMStates, buf []tcAction) []tcAction {
	canCommit, notCommitted := s.canCommit(m.rms), s.notCommitted(m.rms)
	for rm := range m.rms {
		state := s.Of(rm)
		if state == Working {
			buf = append(buf, tcAction{Prepared, uint8(rm)})
		}
		if state == Prepared && canCommit {
			buf = append(buf, tcAction{Committed, uint8(rm)})
		}
		if state <= Prepared && notCommitted {
			buf = append(buf, tcAction{Aborted, uint8(rm)})
		}
	}
	return buf
}

// Next is the state after a.
func (m *tCommit) Next(s RMStates, a tcAction) RMStates { return s.With(int(a.RM), a.To) }

// AppendKey appends 8 bytes.
func (m *tCommit) AppendKey(dst []byte, s RMStates) []byte {
	return appendWord(dst, uint64(s), 8)
}

// Properties returns atomicity, refinement, and the reachability of both outcomes.
func (m *tCommit) Properties() []mc.Property[RMStates, tcAction] {
	return properties[RMStates, tcAction](m.rms, func(s RMStates) RMStates { return s },
		func(s RMStates, next []RMStates) bool {
			steps := tcNext(m.rms, s)
			return !slices.ContainsFunc(next, func(t RMStates) bool { return !steps.allows(t) })
		})
}

// properties returns the properties that all specifications share, over the resource manager states
// that rm extracts. steps reports whether TCommitStep accepts the step from s to each state in
// next. It is a separate parameter because it runs too often to call rm indirectly.
func properties[S, A any](
	n int, rm func(S) RMStates, steps func(s S, next []S) bool,
) []mc.Property[S, A] {
	all := func(r RMStates, s RMState) bool {
		for i := range n {
			if r.Of(i) != s {
				return false
			}
		}
		return true
	}
	return []mc.Property[S, A]{
		{
			Name: "TCConsistent", Kind: mc.Always,
			Check: func(s S) error { return rm(s).Consistent(n) },
		},
		{
			Name: "TCSpec", Kind: mc.AlwaysStep,
			Step:  func(s S, _ A, t S) error { return TCommitStep(n, rm(s), rm(t)) },
			Steps: steps,
		},
		{
			Name: "all committed", Kind: mc.Sometimes,
			Goal: func(s S) bool { return all(rm(s), Committed) },
		},
		{
			Name: "all aborted", Kind: mc.Sometimes,
			Goal: func(s S) bool { return all(rm(s), Aborted) },
		},
	}
}

// appendWord appends the n lowest bytes of x, lowest first.
func appendWord(dst []byte, x uint64, n int) []byte {
	return append(dst,
		byte(x), byte(x>>8), byte(x>>16), byte(x>>24),
		byte(x>>32), byte(x>>40), byte(x>>48), byte(x>>56))[:len(dst)+n]
}
