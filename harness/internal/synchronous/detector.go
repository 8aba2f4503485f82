// Package synchronous says when a time-out is true in the synchronous timing. Worlds and censuses
// use the same rule.
package synchronous

import (
	"iter"

	"paxoscommit/core"
)

// View is what the rule needs to see of a World, or of a state of a census. Node 0 stands for the
// clients.
type View interface {
	// Runs tells whether a node runs.
	Runs(n core.NodeID) bool
	// Connected tells whether two nodes are on the same side of a partition.
	Connected(a, b core.NodeID) bool
	// Arriving iterates over the messages that can still arrive, by sender and receiver.
	Arriving() iter.Seq2[core.NodeID, core.NodeID]
}

// MaySuspect tells whether a node that waits for another one may take that for dead. It may if the
// other one is down or cut off, and nothing from it can still arrive anywhere. Then all live nodes
// know what it has said. Behind a partition, only messages to nodes on the same side matter. A node
// that is mute runs, but has nothing to say. Clients are never silent.
func MaySuspect(s View, awaited, waiting core.NodeID, mute bool) bool {
	gone := mute || !s.Runs(awaited) || waiting != 0 && !s.Connected(awaited, waiting)
	if awaited == 0 || !gone {
		return false
	}
	for from, to := range s.Arriving() {
		if from == awaited && (to == 0 || waiting == 0 || s.Connected(to, waiting)) {
			return false
		}
	}
	return true
}
