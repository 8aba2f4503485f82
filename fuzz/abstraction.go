package fuzz

import (
	"cmp"

	"paxoscommit/core"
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

// valueOf returns the value in a record. Votes count as the outcome that they imply.
func valueOf(r *core.Record) core.Value {
	if r.Votes == (core.Votes{}) {
		return r.Val
	}
	return r.Votes.Outcome(cmp.Or(r.Joined, r.Members))
}

// update computes the state of a world with one transaction, and reports whether it has changed.
func (a *abstraction) update(v harness.View) bool {
	if a.changes == v.LogChanges() {
		return false
	}
	a.changes, a.roles = v.LogChanges(), a.roles[:0]
	for n := range v.Config().Layout.Nodes {
		a.summarize(v, core.NodeID(n+1))
	}
	old := a.state
	a.state = uint64(v.Monitor().Outcome(0))
	var forAbort, forCommit bool
	for i := range a.roles {
		s := &a.roles[i]
		a.state += a.hash(s)
		if s.kind != core.RecordVote && s.value != core.NoValue {
			forAbort, forCommit = forAbort || s.value == core.Aborted, forCommit || s.value != core.Aborted
		}
	}
	// Logs that point both ways are a few steps from a violation. And each role beyond three
	// multiplies the states, most of which are then rare only by their number.
	a.quota = usualQuota
	if forAbort && forCommit {
		a.quota = contestedQuota
	}
	a.quota = max(a.quota>>min(max(len(a.roles)-3, 0), 2), 2)
	return a.state != old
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
func (a *abstraction) summarize(v harness.View, n core.NodeID) {
	log, _ := v.Log(n)
	first := len(a.roles)
	for i := range log {
		r, k := &log[i], first
		if r.Type == core.RecordBallot { // it has no effect until another role logs a promise
			continue
		}
		for k < len(a.roles) && a.roles[k].role != r.Role {
			k++
		}
		if k == len(a.roles) {
			a.roles = append(a.roles, roleState{role: r.Role, justCrashed: v.HasJustCrashed(n)})
		}
		s := &a.roles[k]
		if value := valueOf(r); value != core.NoValue || r.Type == core.RecordForget {
			s.kind, s.value, s.ballot = r.Type, value, r.Bal
		}
		s.promised = max(r.Bal, r.MBal)
	}
}
