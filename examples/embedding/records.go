package main

import "paxoscommit/core"

// A record is a durable change of the application's state. Gob stores its exported fields by name,
// and skips unknown ones. So after you rename one, at any depth, change the format in the header.
type record struct {
	Granted          *claim
	Staged, Resolved *core.TxID
	Prepared         *branch
	Balances         amounts
}

// write logs a record, and applies it. A replay applies it too, and so restores the same state.
func (n *node) write(rec record) {
	n.wal.appendRecord(rec)
	n.apply(rec)
}

func (n *node) apply(rec record) {
	if rec.Granted != nil {
		n.claims[rec.Granted.Origin] = *rec.Granted
	}
	n.resource.apply(rec)
}

// compact replaces the log with a shorter one. No entry may be waiting for its sync.
func (n *node) compact() error {
	take, give := n.driver.Compact()
	if err := n.wal.read(take, func(record) {}); err != nil {
		return err
	}
	return n.wal.rewrite(func() {
		give(n.wal.appendEntry)
		n.resource.snapshot(n.wal.appendRecord)
		for _, c := range n.claims {
			n.wal.appendRecord(record{Granted: &c})
		}
	})
}
