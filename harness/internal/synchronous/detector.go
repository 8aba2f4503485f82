// Package synchronous implements the perfect failure detector of the synchronous timing model. The
// simulator and the census share it.
package synchronous

import (
	"iter"

	"paxoscommit/core"
)

// View is what the failure detector needs to know about a World or a census state. Node 0
// represents the clients.
type View interface {
	// Runs reports whether a node is running.
	Runs(n core.NodeID) bool
	// Connected reports whether two nodes are on the same side of any partition.
	Connected(a, b core.NodeID) bool
	// Arriving yields the sender and receiver of each message that can still arrive.
	Arriving() iter.Seq2[core.NodeID, core.NodeID]
}

// MaySuspect reports whether the waiting node may consider the awaited one failed. It may if the
// awaited node is down or partitioned away and no message from it can still arrive anywhere, so
// that all live nodes have received everything it sent. In a partition, only messages to the
// waiting node's side matter. A mute node is running but cannot respond. Clients are never
// suspected.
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
