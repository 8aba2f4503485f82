package kafka

import (
	"paxoscommit/core"
	"paxoscommit/protocol"
)

var recordTerm = protocol.Record[inTerm]{Type: core.Own[core.RecordType]("Term")}

// coordinator is a transaction coordinator. It changes its state only through the log.
type coordinator struct {
	term    core.Ballot
	loaded  bool         // it has read the log in this term
	state   entry        // the last entry
	pending core.Message // the Load or Append that the log has not answered
	request core.Message // the producer's unanswered request
	marked  core.Set     // the partitions that have the marker
}

func (c *coordinator) OnMessage(tx *protocol.Tx, m core.Message) {
	switch m.Type {
	case msgAdd.Type:
		c.request = m
		c.lead(tx, c.term, msgAdd.Body(m).epoch > c.state.epoch)
	case msgEnd.Type:
		c.request = m
		ahead := msgEnd.Body(m).epoch - c.state.epoch
		c.lead(tx, c.term, ahead > 0 || ahead == 0 && c.state.phase == complete)
	case msgElect.Type:
		term := msgElect.Body(m).term
		c.lead(tx, max(term, c.term), term > c.term)
	case msgTail.Type:
		c.onTail(tx, msgTail.Body(m))
	case msgMarked.Type:
		if msgMarked.Body(m) == c.marker() && !c.marked.Has(m.From.ID) {
			c.marked = c.marked.With(m.From.ID)
			if c.marked == c.state.partitions {
				c.advance(tx)
			}
		}
	case msgFenced.Type:
		if msgFenced.Body(m) == c.marker() {
			c.resign(tx, c.term)
		}
	default:
	}
}

// lead continues the work. If the state is stale, it first loads the log in a term above seen.
func (c *coordinator) lead(tx *protocol.Tx, seen core.Ballot, stale bool) {
	if c.pending.Type != core.NoMsg {
		return
	}
	if stale || !c.loaded {
		term := tx.Layout().NextBallot(tx.Self().ID, seen)
		*c = coordinator{term: term, request: c.request, pending: msgLoad.With(inTerm{term})}
		tx.Log(recordTerm.With(inTerm{term}))
	}
	c.advance(tx)
}

func (c *coordinator) resign(tx *protocol.Tx, term core.Ballot) {
	*c = coordinator{term: term}
	c.advance(tx)
}

func (c *coordinator) onTail(tx *protocol.Tx, t tail) {
	appended := c.pending.Type == msgAppend.Type && t.last.offset > c.state.offset
	switch {
	case t.term > c.term:
		c.resign(tx, t.term)
	case t.term == c.term && (appended || c.pending.Type == msgLoad.Type):
		c.loaded, c.state, c.pending, c.marked = true, t.last, core.Message{}, 0
		c.advance(tx)
	}
}

// advance serves the request if it can, and then sends whatever awaits a response.
func (c *coordinator) advance(tx *protocol.Tx) {
	switch {
	case c.pending.Type != core.NoMsg: // a request waits until the pending write completes
	case c.request.Type == msgAdd.Type:
		c.addPartition(tx, msgAdd.Body(c.request))
	case c.request.Type == msgEnd.Type:
		c.endTxn(tx, msgEnd.Body(c.request))
	}
	s := c.state
	if c.pending.Type == core.NoMsg && s.phase == preparing && c.marked == s.partitions {
		c.propose(entry{phase: complete, epoch: s.epoch, result: s.result})
	}
	tx.Disarm(core.TimerRetry)
	tx.Disarm(core.TimerTakeOver)
	switch {
	case c.pending.Type != core.NoMsg:
		tx.Send(theLog, c.pending)
		tx.Arm(core.TimerRetry, core.Await{})
	case s.phase == preparing:
		tx.Broadcast(core.RM, s.partitions&^c.marked, msgMarker.With(c.marker()))
		tx.Arm(core.TimerRetry, core.Await{})
	case s.phase == ongoing:
		tx.Arm(core.TimerTakeOver, core.Await{}) // transaction.timeout.ms
	}
}

func (c *coordinator) addPartition(tx *protocol.Tx, a addition) {
	switch s := c.state; {
	case a.epoch != s.epoch:
		c.answerOtherEpoch(tx, a.epoch)
	case s.phase == preparing: // the request waits for the previous transaction's markers
	case !s.partitions.Has(a.partition):
		c.propose(entry{phase: ongoing, epoch: s.epoch, partitions: s.partitions.With(a.partition)})
	default:
		c.reply(tx, msgAdded.With(a))
	}
}

func (c *coordinator) endTxn(tx *protocol.Tx, e ending) {
	switch s := c.state; {
	case e.epoch != s.epoch:
		c.answerOtherEpoch(tx, e.epoch)
	case s.phase == ongoing:
		c.propose(s.decided(e.result))
	case s.phase == complete: // no partition was added
		c.propose(entry{phase: complete, epoch: s.epoch + 1, result: core.Aborted})
	}
}

// answerOtherEpoch reports the result of the epoch that has just ended, and ignores any other.
func (c *coordinator) answerOtherEpoch(tx *protocol.Tx, epoch int) {
	if s := c.state; epoch+1 == s.epoch && s.phase != ongoing {
		c.reply(tx, msgEnded.With(ending{s.epoch, s.result}))
	}
	c.request = core.Message{}
}

// reply answers the request. Its transaction ID serves only as a correlation ID.
func (c *coordinator) reply(tx *protocol.Tx, m core.Message) {
	tx.Transaction(c.request.Tx, c.request.Members).Send(c.request.From, m)
	c.request = core.Message{}
}

// decided returns the entry that ends an ongoing transaction. The new epoch fences its requests.
func (e entry) decided(result core.Value) entry {
	return entry{phase: preparing, epoch: e.epoch + 1, result: result, partitions: e.partitions}
}

func (c *coordinator) propose(e entry) {
	e.offset = c.state.offset + 1
	c.pending = msgAppend.With(tail{c.term, e})
}

func (c *coordinator) marker() marker { return marker{c.term, c.state.epoch, c.state.result} }

func (c *coordinator) OnTimer(tx *protocol.Tx, kind core.TimerKind) {
	if kind == core.TimerTakeOver {
		c.propose(c.state.decided(core.Aborted))
	}
	c.advance(tx)
}

func (c *coordinator) OnRecord(_ *protocol.Tx, r core.Record) { c.term = recordTerm.Body(r).term }
