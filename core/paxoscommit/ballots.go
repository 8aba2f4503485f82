package paxoscommit

import "paxoscommit/core"

// HighestBallot returns the highest ballot that a leader of m has ever started, or 0. With
// Protocol.Keep all transactions share this durable counter, and a leader that has exhausted it
// never takes over again. Without Protocol.Keep it is always 0.
//
// Not for users: only this module needs it, and it may change.
func HighestBallot(m core.Machine, ldr core.Role) core.Ballot {
	if l, isHere := m.(*core.Process).Part(ldr).(*leader); isHere {
		return l.top
	}
	return 0
}
