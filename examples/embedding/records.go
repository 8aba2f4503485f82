package main

import (
	"bytes"
	"cmp"
	"encoding/gob"

	"paxoscommit/core"
)

// A record is a durable change of the application's state. Gob stores its exported fields by name,
// and skips unknown ones. So after you rename one, at any depth, change the format in the header.
type record struct {
	Granted          *claim
	Staged, Resolved *core.TxID
	Prepared         *branch
	Balances         amounts
}

// write logs a record, and applies it as a replay will. So what gob cannot store is lost in your
// first test, and not at a restart. Gob drops unexported fields, and turns an empty slice, or a
// pointer to 0 or "", into nil.
func (n *node) write(rec record) {
	n.wal.appendRecord(rec)
	n.apply(n.roundTrip(rec))
}

// newRoundTrip returns a function that encodes a record, and decodes it again.
func newRoundTrip() func(record) record {
	stream := new(bytes.Buffer)
	encoder, decoder := gob.NewEncoder(stream), gob.NewDecoder(stream)
	return func(rec record) (decoded record) {
		if err := cmp.Or(encoder.Encode(rec), decoder.Decode(&decoded)); err != nil {
			panic(err) // only for a type that gob cannot encode
		}
		return decoded
	}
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
