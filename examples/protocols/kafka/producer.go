package kafka

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

// Unlike Kafka's producer, this one has a log, because each client must get an outcome.
var (
	recordBegin = protocol.Record[inEpoch]{Type: core.Own[core.RecordType]("Begin")}
	recordEnd   = protocol.Record[inEpoch]{Type: core.RecordOutcome}
)

// producer is the producer's state for one transaction. It runs one at a time.
type producer struct {
	queued, active bool
	epoch          int // after the outcome: the next epoch
	coordinator    broker
	added          core.Set
	acks           core.Votes
	outcome        core.Value
}

func (p *producer) OnMessage(tx *protocol.Tx, m core.Message) {
	switch {
	case m.Type == core.MsgRequest && p.outcome != core.NoValue:
		tx.Send(m.From, core.Message{Type: core.OutcomeMsg(p.outcome)})
	case m.Type == core.MsgRequest:
		p.queued = true
		beginNext(tx)
	case !p.active: // only the active transaction expects responses
	case m.Type == msgAdded.Type:
		if id := msgAdded.Body(m).partition; !p.added.Has(id) {
			p.added = p.added.With(id)
			p.sendRequest(tx)
		}
	case m.Type == msgAck.Type && p.acks.Of(m.From.ID) == core.NoValue:
		p.acks = p.acks.Union(core.VoteOf(m.From.ID, msgAck.Body(m).vote))
		if p.acks.Outcome(tx.Members()) != core.NoValue {
			p.sendRequest(tx)
		}
	case m.Type == msgEnded.Type:
		p.end(tx, msgEnded.Body(m))
	}
}

// beginNext begins a queued transaction in the latest epoch, unless one is active.
func beginNext(tx *protocol.Tx) {
	var last producer
	for other := range tx.Transactions() {
		if p := other.State().(*producer); p.active {
			return
		} else if p.epoch > last.epoch {
			last = *p
		}
	}
	for other := range tx.Transactions() {
		if p := other.State().(*producer); p.queued {
			*p = producer{active: true, epoch: last.epoch, coordinator: last.coordinator}
			other.Log(recordBegin.With(inEpoch{p.epoch}))
			p.sendRequest(other)
			return
		}
	}
}

// sendRequest adds the next partition, writes to all of them, or ends the transaction.
func (p *producer) sendRequest(tx *protocol.Tx) {
	switch missing, result := tx.Members()&^p.added, p.acks.Outcome(tx.Members()); {
	case missing != 0:
		tx.Send(p.coordinator.role(), msgAdd.With(addition{p.epoch, missing.First()}))
	case result == core.NoValue:
		tx.Broadcast(core.RM, tx.Members()&^p.acks.Instances(), msgProduce.With(inEpoch{p.epoch}))
	default:
		tx.Send(p.coordinator.role(), msgEnd.With(ending{p.epoch, result}))
	}
	tx.Arm(core.TimerRetry, core.Await{})
}

func (p *producer) end(tx *protocol.Tx, e ending) {
	*p = producer{outcome: e.result, epoch: e.epoch, coordinator: p.coordinator}
	r := recordEnd.With(inEpoch{e.epoch})
	r.Val = e.result // where the checkers read it
	tx.Log(r)
	// The partitions only pass this on to the client.
	tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.OutcomeMsg(e.result)})
	tx.Disarm(core.TimerRetry)
	beginNext(tx)
}

func (p *producer) OnTimer(tx *protocol.Tx, _ core.TimerKind) {
	p.coordinator = p.coordinator.next(tx)
	p.sendRequest(tx)
}

func (p *producer) OnRecord(_ *protocol.Tx, r core.Record) {
	if r.Type == recordBegin.Type {
		*p = producer{active: true, epoch: recordBegin.Body(r).epoch}
	} else {
		*p = producer{outcome: r.Val, epoch: recordEnd.Body(r).epoch}
	}
}

func (p *producer) OnRestart(tx *protocol.Tx) {
	if p.active {
		p.sendRequest(tx)
	}
}
