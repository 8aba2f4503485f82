package main

import (
	"sync"

	"paxoscommit/core"
)

// database is the resource behind a resource manager. It survives the crashes of its node.
type database struct {
	id       uint8
	mu       sync.Mutex
	staged   map[core.TxID]bool       // work that is not prepared yet, and whether it can be
	prepared map[core.TxID]core.Set   // with the transaction's participants
	outcomes map[core.TxID]core.Value // stands for the data; the protocol never reads it
}

func newDatabase(id uint8) *database {
	return &database{
		id: id, staged: map[core.TxID]bool{}, prepared: map[core.TxID]core.Set{},
		outcomes: map[core.TxID]core.Value{},
	}
}

// stage is the application's work in a transaction.
func (d *database) stage(tx core.TxID, canPrepare bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.staged[tx] = canPrepare
}

func (d *database) applied(tx core.TxID) core.Value {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.outcomes[tx]
}

// handle executes a message from the resource manager, and returns the responses. Their effects
// must be durable first.
func (d *database) handle(m *core.Message) []core.Message {
	d.mu.Lock()
	defer d.mu.Unlock()
	canPrepare, isStaged := d.staged[m.Tx]
	_, isPrepared := d.prepared[m.Tx]
	delete(d.staged, m.Tx)
	switch {
	case m.Type == core.MsgCommit || m.Type == core.MsgAbort:
		outcome := core.Aborted
		if m.Type == core.MsgCommit {
			outcome = core.Committed
		}
		if isPrepared || isStaged {
			d.outcomes[m.Tx] = outcome
		}
		delete(d.prepared, m.Tx)
		return []core.Message{d.say(core.MsgDone, outcome, m.Tx, m.Members)}
	case m.Type != core.MsgPrepare || !isStaged:
		return nil // it votes at most once: the transaction may be committed by now
	case canPrepare:
		d.prepared[m.Tx] = m.Members
		return []core.Message{d.say(core.MsgVote, core.Prepared, m.Tx, m.Members)}
	default:
		d.outcomes[m.Tx] = core.Aborted
		return []core.Message{d.say(core.MsgVote, core.Aborted, m.Tx, m.Members)}
	}
}

// scan is the recovery scan: it reports each prepared transaction.
func (d *database) scan() (found []core.Message) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for tx, members := range d.prepared {
		found = append(found, d.say(core.MsgFound, core.Prepared, tx, members))
	}
	return found
}

func (d *database) say(t core.MsgType, v core.Value, tx core.TxID, members core.Set) core.Message {
	return core.Message{
		Type: t, Val: v, Tx: tx, Members: members,
		From: core.Role{Kind: core.Resource, ID: d.id}, To: core.Role{Kind: core.RM, ID: d.id},
	}
}
