package link

import (
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
)

// Protocol is Faster Paxos Commit: acceptors tell resource managers, which are in the services.
// Each acceptor keeps the latest finished transactions, because a database may come back as it was
// before.
func Protocol() paxoscommit.Protocol { return paxoscommit.Protocol{Faster: true, Keep: 100_000} }

// NewLayout puts acceptor i and leader i on server i, and all resource managers on one more node,
// which is any service: the resource manager of a database is played where the database is reached.
func NewLayout(servers int) *core.Layout {
	l := &core.Layout{Sizes: core.Sizes{RMs: core.MaxRMs, Acceptors: servers, Leaders: servers}}
	for i := range servers {
		l.Place(core.Role{Kind: core.Acceptor, ID: uint8(i + 1)}, core.NodeID(i+1))
		l.Place(core.Role{Kind: core.Leader, ID: uint8(i + 1)}, core.NodeID(i+1))
	}
	for i := range core.MaxRMs {
		l.Place(core.Role{Kind: core.RM, ID: uint8(i + 1)}, Services(servers))
	}
	return l
}

// Services is the node of the resource managers.
func Services(servers int) core.NodeID { return core.NodeID(servers + 1) }

// TxOf is the inverse of core.TxID.Word.
func TxOf(w uint64) core.TxID {
	return core.TxID{Origin: uint16(w >> 48), Epoch: uint16(w >> 32), Seq: uint32(w)}
}

// Source returns the upper half of an id, which the transactions of one client share until it takes
// a new source. No other client ever gets the same source.
func Source(tx core.TxID) uint32 { return uint32(tx.Word() >> 32) }
