package fuzz

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/fuzz/internal/spelling"
	"paxoscommit/harness"
)

// abstraction reduces a world to what decides the fate of a recovery: the value that each role has
// logged last, the order of the ballots of those values, who has promised a later ballot since, who
// has just crashed, and whether an outcome is known. It needs no code from a protocol. It ignores
// which role of a kind is in which state, and the ballot numbers themselves.
type abstraction struct {
	state uint64 // a hash
	quota int    // how many runs should visit the state

	changes int // harness.View.LogChanges at the last update
	roles   []roleState
}

// The number of runs of one archive that should visit a state.
const (
	usualQuota     = 4
	contestedQuota = 48
)

// roleState summarizes the log of a role.
type roleState struct {
	role             core.Role
	kind             core.RecordType // of the last record with a value
	value            core.Value
	ballot, promised core.Ballot
	justCrashed      bool
}

// update computes the state of a world with one transaction, and reports whether it has changed.
func (a *abstraction) update(v harness.View, read func(*core.Record) spelling.Meaning) bool {
	if a.changes == v.LogChanges() {
		return false
	}
	a.changes, a.roles = v.LogChanges(), a.roles[:0]
	for n := range v.Config().Layout.Nodes {
		a.summarize(v, core.NodeID(n+1), read)
	}
	old := a.state
	a.state = uint64(v.Monitor().Outcome(0))
	for i := range a.roles {
		a.state += a.hash(&a.roles[i])
	}
	// Logs that point both ways are a few steps from a violation. And each role beyond three
	// multiplies the states, most of which are then rare only by their number.
	a.quota = usualQuota
	if a.isContested() {
		a.quota = contestedQuota
	}
	a.quota = max(a.quota>>min(max(len(a.roles)-3, 0), 2), 2)
	return a.state != old
}

// isContested reports whether one log favors each outcome, or two opaque values differ.
func (a *abstraction) isContested() bool {
	var forAbort, forCommit bool
	for i := range a.roles {
		switch s := &a.roles[i]; {
		case s.kind == core.RecordVote || s.value == core.NoValue: // this log favors no outcome
		case spelling.IsOpaque(s.value):
			differs := func(o roleState) bool { return o.kind == s.kind && o.value != s.value }
			if slices.ContainsFunc(a.roles[:i], differs) {
				return true
			}
		case s.value == core.Aborted:
			forAbort = true
		default:
			forCommit = true
		}
	}
	return forAbort && forCommit
}

// hash returns the contribution of a role to the state. The rank of its ballot replaces the number.
func (a *abstraction) hash(s *roleState) uint64 {
	word := uint64(s.role.Kind) | uint64(s.value)<<8
	if s.promised > s.ballot {
		word |= 1 << 16
	}
	if s.justCrashed {
		word |= 1 << 17
	}
	for i := range a.roles {
		if a.roles[i].ballot > s.ballot {
			word += 1 << 24
		}
	}
	return digest(word, uint64(s.kind))
}

// summarize adds the roles of one log.
func (a *abstraction) summarize(
	v harness.View, n core.NodeID, read func(*core.Record) spelling.Meaning,
) {
	log, _ := v.Log(n)
	first := len(a.roles)
	for i := len(log) - 1; i >= 0; i-- {
		r, k := &log[i], first
		if r.Type == core.RecordBallot { // it has no effect until another role logs a promise
			continue
		}
		for k < len(a.roles) && a.roles[k].role != r.Role {
			k++
		}
		if k < len(a.roles) && a.roles[k].kind != 0 {
			continue // a later record has the value
		}
		m := spelling.BuiltIn(r)
		if spelling.IsOwn(r) {
			m = read(r)
		}
		if k == len(a.roles) {
			a.roles = append(a.roles, roleState{
				role: r.Role, promised: m.Promised, justCrashed: v.HasJustCrashed(n),
			})
		}
		if s := &a.roles[k]; m.Value != core.NoValue || r.Type == core.RecordForget {
			s.kind, s.value, s.ballot = r.Type, m.Value, m.Ballot
		}
	}
}
