package specs

import (
	"fmt"
	"slices"

	"paxoscommit/checker/mc"
)

// tpState is a state of TwoPhase. Sets of resource managers are bit sets, with the first in the
// lowest bit.
//
// decision is left out, because it follows from Msgs. It is open until the transaction manager has
// sent "Commit" or "Abort".
type tpState struct {
	RM         RMStates // rmState
	TMPrepared uint32   // the votes that are "counted"
	Msgs       uint32   // the messages sent: the bits below
}

// The bits of Msgs.
const (
	msgCommit = 1 << iota
	msgAbort
	msgPrepared // of the first resource manager; the others follow in the next bits
)

// tmInit reports whether decision = "open".
func (s tpState) tmInit() bool { return s.Msgs&(msgCommit|msgAbort) == 0 }

// sentPrepared: vote[rm] # "unsent".
func (s tpState) sentPrepared(rm int) bool { return s.Msgs&(msgPrepared<<rm) != 0 }

// tpActionType is a disjunct of TPNext.
type tpActionType uint8

// The actions of TwoPhase.
const (
	tmCommit tpActionType = iota
	tmAbort
	tmRcvPrepared
	rmPrepare
	rmChooseToAbort
	rmRcvCommitMsg
	rmRcvAbortMsg
)

// String names the action of the specification.
func (t tpActionType) String() string {
	return [...]string{
		"TMCommit", "TMAbort", "TMRcvPrepared",
		"RMPrepare", "RMChooseToAbort", "RMRcvCommitMsg", "RMRcvAbortMsg",
	}[t]
}

// tpAction is an action; RM is used only by actions that have a resource manager as their
// parameter.
type tpAction struct {
	Type tpActionType
	RM   uint8
}

// String is the action with its parameter.
func (a tpAction) String() string {
	if a.Type <= tmAbort {
		return a.Type.String()
	}
	return fmt.Sprintf("%v(rm%d)", a.Type, a.RM+1)
}

// twoPhase is Two-Phase Commit with rms resource managers.
type twoPhase struct{ rms int }

// newTwoPhase returns the model, or [ErrSize] unless rms is in 1..maxRMs.
func newTwoPhase(rms int) (*twoPhase, error) {
	if err := inRange("resource managers", rms, maxRMs); err != nil {
		return nil, err
	}
	return &twoPhase{rms: rms}, nil
}

// Init is TPInit.
func (m *twoPhase) Init() []tpState { return []tpState{{}} }

// Actions is TPNext.
func (m *twoPhase) Actions(s tpState, buf []tpAction) []tpAction {
	if s.tmInit() {
		if s.TMPrepared == 1<<m.rms-1 {
			buf = append(buf, tpAction{tmCommit, 0})
		}
		buf = append(buf, tpAction{tmAbort, 0})
	}
	for rm := range uint8(m.rms) {
		if s.tmInit() && s.sentPrepared(int(rm)) {
			buf = append(buf, tpAction{tmRcvPrepared, rm})
		}
		if s.RM.Of(int(rm)) == Working {
			buf = append(buf, tpAction{rmPrepare, rm}, tpAction{rmChooseToAbort, rm})
		}
		if s.Msgs&msgCommit != 0 {
			buf = append(buf, tpAction{rmRcvCommitMsg, rm})
		}
		if s.Msgs&msgAbort != 0 {
			buf = append(buf, tpAction{rmRcvAbortMsg, rm})
		}
	}
	return buf
}

// Next is the state after a.
func (m *twoPhase) Next(s tpState, a tpAction) tpState {
	rm := int(a.RM)
	switch a.Type {
	case tmCommit:
		s.Msgs |= msgCommit
	case tmAbort:
		s.Msgs |= msgAbort
	case tmRcvPrepared:
		s.TMPrepared |= 1 << rm
	case rmPrepare:
		s.RM = s.RM.With(rm, Prepared)
		s.Msgs |= msgPrepared << rm
	case rmRcvCommitMsg:
		s.RM = s.RM.With(rm, Committed)
	case rmChooseToAbort, rmRcvAbortMsg:
		s.RM = s.RM.With(rm, Aborted)
	}
	return s
}

// KeyIsWord is true for up to 15 resource managers: each takes 4 bits, and the transaction manager
// 2.
func (m *twoPhase) KeyIsWord() bool { return m.rms <= 15 }

// WordKey packs the variables into one word.
func (m *twoPhase) WordKey(s tpState) uint64 {
	return uint64(s.RM) | uint64(s.TMPrepared)<<(2*m.rms) | uint64(s.Msgs)<<(3*m.rms)
}

// AppendKey appends the bytes of the variables that are in use.
func (m *twoPhase) AppendKey(dst []byte, s tpState) []byte {
	dst = appendWord(dst, uint64(s.RM), 5)
	return appendWord(dst, uint64(s.TMPrepared)|uint64(s.Msgs)<<maxRMs, 6)
}

// Properties are those of TCommit.
func (m *twoPhase) Properties() []mc.Property[tpState, tpAction] {
	return properties[tpState, tpAction](m.rms, func(s tpState) RMStates { return s.RM },
		func(s tpState, next []tpState) bool {
			steps := tcNext(m.rms, s.RM)
			return !slices.ContainsFunc(next, func(t tpState) bool { return !steps.allows(t.RM) })
		})
}

// twoPhaseSymmetric is TwoPhase with symmetry reduction. All resource managers behave alike, so
// every permutation of them is an automorphism.
type twoPhaseSymmetric struct{ *twoPhase }

// local returns the state of one resource manager, in 4 bits.
func (s tpState) local(rm int) uint8 {
	return uint8(s.RM.Of(rm)) | uint8(s.TMPrepared>>rm&1)<<2 | uint8(s.Msgs/msgPrepared>>rm&1)<<3
}

// least returns the canonical state of the orbit, in which the resource managers are sorted by
// their local state.
func (m twoPhaseSymmetric) least(s tpState) tpState {
	var locals [maxRMs]uint8
	for rm := range m.rms {
		locals[rm] = s.local(rm)
	}
	slices.Sort(locals[:m.rms])
	least := tpState{Msgs: s.Msgs & (msgCommit | msgAbort)}
	for rm, l := range locals[:m.rms] {
		least.RM = least.RM.With(rm, RMState(l&3))
		least.TMPrepared |= uint32(l>>2&1) << rm
		least.Msgs |= msgPrepared * uint32(l>>3) << rm
	}
	return least
}

// WordKey is that of the least state of the orbit.
func (m twoPhaseSymmetric) WordKey(s tpState) uint64 {
	return m.twoPhase.WordKey(m.least(s))
}

// AppendKey is that of the least state of the orbit.
func (m twoPhaseSymmetric) AppendKey(dst []byte, s tpState) []byte {
	return m.twoPhase.AppendKey(dst, m.least(s))
}

// OrbitSize is the number of distinct states that result from permuting the resource managers of s:
// a multinomial coefficient.
func (m twoPhaseSymmetric) OrbitSize(s tpState) uint64 {
	var same [16]uint64
	size := uint64(1)
	for rm := range m.rms {
		same[s.local(rm)]++
		size = size * uint64(rm+1) / same[s.local(rm)] // exact: again a multinomial coefficient
	}
	return size
}
