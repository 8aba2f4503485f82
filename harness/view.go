package harness

import (
	"paxoscommit/core"
	"paxoscommit/internal/endcheck"
)

// View shows an adversarial scheduler the facts of a World that hold for any protocol. Messages are
// numbered as in World.InFlight.
//
// Not for users: only this module needs it, and it may change.
type View struct{ *World }

// IsEnabled reports whether Do would execute the action.
func (v View) IsEnabled(t ActionType, i int) bool { return v.allEnabled(t) || v.enabled(t, i) }

// SetChecksAll sets whether runs make the checks that are otherwise sampled. Reset keeps that.
func (v View) SetChecksAll(all bool) { v.checksAll = all }

// ChecksAll returns the value of SetChecksAll.
func (v View) ChecksAll() bool { return v.checksAll }

// SentAt returns the step in which a message was sent.
func (v View) SentAt(i int) int { return int(v.net.tags[i].sentAt) }

// IsInformed reports whether a node has learned an outcome.
func (v View) IsInformed(n core.NodeID) bool { return v.nodes.list[n-1].informed }

// MayRevealOutcome reports whether a message goes to another node, from one that had learned an
// outcome.
func (v View) MayRevealOutcome(i int) bool {
	t := &v.net.tags[i]
	return t.informed && t.to != 0 && !v.net.local(&v.net.msgs[i])
}

// IsGating reports whether a message waits for the log of a node.
func (v View) IsGating(n core.NodeID) bool { return len(v.nodes.list[n-1].Waiting) > 0 }

// Unsynced returns the nodes with unsynced writes. Callers must not modify the set.
func (v View) Unsynced() *core.NodeSet { return &v.nodes.unsynced }

// LogChanges counts the records written and the crashes.
func (v View) LogChanges() int { return v.nodes.logChanges }

// HasJustCrashed reports whether a node has crashed, and has written no record since. What it knows
// then comes from its recovery code.
func (v View) HasJustCrashed(n core.NodeID) bool { return v.nodes.list[n-1].justCrashed }

// EndChecks returns which checks Settle has made. Callers must not modify the result.
func (v View) EndChecks() *endcheck.Run { return &v.livenessPhase.result }

// IsIdle reports whether no message, write or timer is pending.
func (v View) IsIdle() bool {
	return len(v.net.msgs)+len(v.timers.list) == 0 && v.nodes.unsynced.Empty()
}
