package kafka

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

var recordEpochs = protocol.Record[partition]{Type: core.Own[core.RecordType]("Epochs")}

// partition holds the latest term and epoch that a partition has seen.
type partition struct {
	term  core.Ballot
	epoch int
}

// OnMessage handles a marker, which ends whichever batch is open.
func (p *partition) OnMessage(tx *protocol.Tx, m core.Message) {
	k, open := msgMarker.Body(m), openBatches(tx)
	// A marker has the epoch after its batch's. So one with the current epoch is a harmless retry,
	// unless the next transaction has begun.
	isLate := k.epoch < p.epoch || k.epoch == p.epoch && len(open) > 0
	if isLate || k.term < p.term {
		tx.Send(m.From, msgFenced.With(k))
		return
	}
	for _, other := range open {
		other.State().(*batch).end(other, k.result)
	}
	p.raise(tx, k.term, k.epoch)
	tx.Send(m.From, msgMarked.With(k))
}

func openBatches(tx *protocol.Tx) (open []*protocol.Tx) {
	for other := range tx.Transactions() {
		if other.State().(*batch).open {
			open = append(open, other)
		}
	}
	return open
}

func (p *partition) raise(tx *protocol.Tx, term core.Ballot, epoch int) {
	if term > p.term || epoch > p.epoch {
		p.term, p.epoch = max(p.term, term), max(p.epoch, epoch)
		tx.Log(recordEpochs.With(*p))
	}
}

func (*partition) OnTimer(*protocol.Tx, core.TimerKind) {}

func (p *partition) OnRecord(_ *protocol.Tx, r core.Record) { *p = recordEpochs.Body(r) }

// batch is the data of one transaction in a partition.
type batch struct {
	client   core.Role
	epoch    int
	verified bool // its epoch was current when it arrived
	open     bool // it is appended, and has no marker
	outcome  core.Value
}

func (b *batch) OnMessage(tx *protocol.Tx, m core.Message) {
	p := tx.Shared().State().(*partition)
	switch m.Type {
	case core.MsgRequest: // a simulated client reaches the producer only through a partition
		b.client = m.From
		tx.Send(theProducer, m)
	case core.MsgCommit, core.MsgAbort:
		tx.Send(b.client, m)
	case msgProduce.Type:
		b.verify(tx, p, msgProduce.Body(m).epoch)
	case core.MsgVote, core.MsgFound:
		b.append(tx, p, m.Val)
	default:
	}
}

func (b *batch) verify(tx *protocol.Tx, p *partition, epoch int) {
	switch {
	case b.open || b.outcome == core.Committed:
		tx.Send(theProducer, msgAck.With(ack{core.Prepared}))
	case b.outcome == core.Aborted || epoch < p.epoch:
		tx.Send(theProducer, msgAck.With(ack{core.Aborted}))
	case !b.verified:
		b.verified, b.epoch = true, epoch
		tx.Send(tx.Database(), core.Message{Type: core.MsgPrepare})
	}
}

// append handles the database's vote. A marker may have arrived since the batch was verified.
func (b *batch) append(tx *protocol.Tx, p *partition, vote core.Value) {
	switch {
	case b.outcome != core.NoValue:
		tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(b.outcome)})
	case b.open: // a repeated vote appends nothing
	case vote == core.Aborted || !b.verified || b.epoch < p.epoch:
		b.end(tx, core.Aborted)
		tx.Send(theProducer, msgAck.With(ack{core.Aborted}))
	default:
		b.open = true
		p.raise(tx.Shared(), p.term, b.epoch)
		tx.Log(core.Record{Type: core.RecordVote, Val: core.Prepared})
		tx.Send(theProducer, msgAck.With(ack{core.Prepared}))
	}
}

func (b *batch) end(tx *protocol.Tx, outcome core.Value) {
	b.open, b.outcome = false, outcome
	tx.Log(core.Record{Type: core.RecordOutcome, Val: outcome})
	tx.Send(tx.Database(), core.Message{Type: core.OutcomeMsg(outcome)})
}

func (*batch) OnTimer(*protocol.Tx, core.TimerKind) {}

func (b *batch) OnRecord(_ *protocol.Tx, r core.Record) {
	b.open = r.Type == core.RecordVote
	if r.Type == core.RecordOutcome {
		b.outcome = r.Val
	}
}
