package main

import (
	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// network is the transport. It carries bytes, and may lose, repeat and reorder them, so a real one
// can be UDP, or TCP without any resending.
type network struct {
	layout  *core.Layout
	inboxes []chan []byte // by node; 0 is the client
	lose    func(*core.Message) bool
}

func newNetwork(l *core.Layout, lose func(*core.Message) bool) *network {
	n := &network{layout: l, lose: lose}
	for range l.Nodes + 1 {
		n.inboxes = append(n.inboxes, make(chan []byte, 256))
	}
	return n
}

// send never blocks: a message for a full inbox is lost.
func (n *network) send(m *core.Message) {
	if n.lose(m) {
		return
	}
	select {
	case n.inboxes[n.layout.NodeOf(m.To)] <- driver.AppendMessage(nil, m):
	default:
	}
}
