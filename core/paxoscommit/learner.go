package paxoscommit

import (
	"paxoscommit/core"
)

// learner tracks what each acceptor has accepted in the highest ballot seen, and derives the chosen
// values. Each leader has one per transaction, and so does each resource manager in Faster Paxos
// Commit.
type learner struct {
	bal   core.Ballot
	votes [core.MaxAcceptors]core.Votes
	entry entry    // the registrar's value, which is unique in a ballot
	with  core.Set // acceptors that have accepted it
}

// learn processes a phase 2b, and returns the values chosen in its ballot so far: those that a
// quorum has accepted (section 4.1, Decide). Lower ballots are ignored, because a higher ballot
// proposes whatever they chose.
func (l *learner) learn(m *core.Message, layout *core.Layout) (core.Votes, entry) {
	switch {
	case m.Bal < l.bal:
		return core.Votes{}, entry{}
	case m.Bal > l.bal:
		*l = learner{bal: m.Bal}
	}
	// Each acceptor counts once. Mutant D02 counts a duplicate.
	i := m.From.ID - 1
	l.votes[i] = l.votes[i].Union(m.Votes)
	if m.Val != core.NoValue {
		l.entry, l.with = entryOf(m), l.with.With(m.From.ID)
	}
	// Each instance is counted separately. Mutant D06 counts the vote of rm1 for rm2 too.
	var prepared, aborted counter
	for _, v := range l.votes[:layout.Acceptors] {
		prepared.add(v.Prepared)
		aborted.add(v.Aborted)
	}
	// A value is chosen only by a quorum, because the next leader's phase 1 could miss a smaller set
	// of acceptors. Mutant D01 settles for F acceptors.
	chosen := core.Votes{
		Prepared: prepared.atLeast(layout.Majority()),
		Aborted:  aborted.atLeast(layout.Majority()),
	}
	if l.with.Len() < layout.Majority() {
		return chosen, entry{}
	}
	return chosen, l.entry
}

func (l *learner) describe(f core.Fields, layout *core.Layout) core.Fields {
	f = f.Ballot("learning in ballot", l.bal)
	for i, v := range l.votes[:layout.Acceptors] {
		f = f.VotesOf(uint8(i+1), v)
	}
	if layout.Registrars > 0 {
		f = l.entry.describe(f, "accepted registrar's value", "accepted registrar's set").
			Set("accepted by", l.with)
	}
	return f
}

// counter is a bit-sliced counter for 64 instances: bit i of planes[k] is bit k of the count of
// instance i+1. Four planes count up to core.MaxAcceptors.
type counter struct {
	// Mutant X37 has three planes, so a count of eight overflows to zero.
	planes [4]core.Set
}

func (c *counter) add(s core.Set) {
	for k := 0; s != 0; k++ { // s is the carry into plane k
		c.planes[k], s = c.planes[k]^s, c.planes[k]&s
	}
}

// atLeast returns the instances counted n times or more, n from 1 to 15.
func (c *counter) atLeast(n int) core.Set {
	greater, equal := core.Set(0), ^core.Set(0)
	for k := len(c.planes) - 1; k >= 0; k-- {
		if n>>k&1 == 1 {
			equal &= c.planes[k]
		} else {
			greater |= equal & c.planes[k]
			equal &^= c.planes[k]
		}
	}
	return greater | equal
}
