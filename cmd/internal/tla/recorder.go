package tla

import (
	"errors"
	"fmt"
	"slices"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/harness"
	"paxoscommit/specs"
)

// ErrProtocol is returned for a protocol other than Paxos Commit, classic or Faster.
var ErrProtocol = errors.New("tla: only Paxos Commit has a specification")

// Traces replays a schedule and returns the traces of its transactions, in their order. A
// transaction without events has none. The error is [ErrProtocol].
func Traces(s *harness.Schedule) ([]specs.Trace, *harness.ReplayResult, error) {
	if _, ok := s.Config.Protocol.(paxoscommit.Protocol); !ok {
		return nil, nil, fmt.Errorf("%w, not %s", ErrProtocol, s.Config.Protocol.Name())
	}
	r := newRecorder(&s.Config)
	result := harness.ReplaySteps(s, r.observe)
	return slices.DeleteFunc(r.traces, func(t specs.Trace) bool { return len(t.Events) == 0 }),
		result, nil
}

// recorder collects the events of a run.
type recorder struct {
	txns   []checker.Txn
	traces []specs.Trace // by transaction
	at     string        // the step under way
	steps  int
}

func newRecorder(c *harness.Config) *recorder {
	r := &recorder{txns: c.Txns}
	for i := range c.Txns {
		r.traces = append(r.traces, specs.Trace{
			Tx: c.Txns[i].ID.String(), RMs: uint64(c.Txns[i].Members), Acceptors: c.Layout.Acceptors,
			Registrar: c.Layout.Registrars > 0,
		})
	}
	return r
}

func (r *recorder) observe(s *harness.Step) {
	if !s.Taken {
		return
	}
	r.at = fmt.Sprintf("step %d: %v", r.steps, s.Action)
	r.steps++
	for i := range s.Durable {
		if s.Action.Type == harness.Replace {
			r.inherit(&s.Durable[i])
		} else {
			r.record(&s.Durable[i])
		}
	}
	for i := range s.Sent {
		r.message(&s.Sent[i])
	}
}

// inherit handles a record with which a replacement server starts. It has accepted nothing: its
// acceptor records are outcomes from catch-up, which must have been chosen.
func (r *recorder) inherit(rec *core.Record) {
	if rec.Type != core.RecordAcceptor {
		return
	}
	e := specs.TraceEvent{Type: specs.TraceDecide, To: specs.Committed}
	if rec.Votes.Aborted != 0 {
		e.To = specs.Aborted
	}
	r.addOnce(rec.Tx, e)
}

// record handles a record that has become durable.
func (r *recorder) record(rec *core.Record) {
	e := specs.TraceEvent{ID: rec.Role.ID}
	switch rec.Type {
	case core.RecordVote: // only the registrar writes one
		e.Type, e.To = specs.TraceVote, rmState(rec.Val)
		e.ID, e.Set, e.Joined = 0, specs.Prepared, uint64(rec.Joined)
	case core.RecordAcceptor:
		e.Type, e.MBal, e.Bal = specs.TraceAcceptor, ballot(rec.MBal), ballot(rec.Bal)
		e.Prepared, e.Aborted = uint64(rec.Votes.Prepared), uint64(rec.Votes.Aborted)
		e.Set, e.Joined = entry(rec.Val, rec.Joined)
		if e == r.acceptorState(rec.Tx, e.ID) { // with Keep, it only marks the transaction as finished
			return
		}
	case core.RecordJoin:
		e.Type, e.Joined = specs.TraceJoin, uint64(rec.Joined)
	case core.RecordForget:
		// To the specification, an acceptor that abstains has crashed. It has not forgotten.
		if rec.Role.Kind == core.Acceptor && rec.Low != core.Stranger(rec.Role, rec.Tx).Low {
			e.Type = specs.TraceForget
			r.upTo(rec.Tx, rec.Low, e)
		}
		return
	case core.NoRecord, core.RecordBallot, core.RecordPreCommit, core.RecordOutcome:
		return
	}
	r.add(rec.Tx, e)
}

// acceptorState returns an acceptor's latest event in a transaction, without At, or else its
// initial state.
func (r *recorder) acceptorState(tx core.TxID, id uint8) specs.TraceEvent {
	state := specs.TraceEvent{Type: specs.TraceAcceptor, ID: id}
	for i := range r.txns {
		for _, e := range r.traces[i].Events {
			if r.txns[i].ID == tx && e.ID == id &&
				(e.Type == specs.TraceAcceptor || e.Type == specs.TraceForget) {
				state = e
			}
		}
	}
	state.At = ""
	return state
}

// ballot returns a ballot number that is small enough for TLC. Those of Layout.LateBallots are
// shifted to start at 1.
func ballot(b core.Ballot) uint32 {
	if b > core.LateBallot {
		b -= core.LateBallot
	}
	return uint32(b)
}

// entry is the value of the registrar's instance in a record or a message.
func entry(v core.Value, joined core.Set) (specs.RMState, uint64) {
	if v == core.NoValue {
		return specs.Working, 0
	}
	return rmState(v), uint64(joined)
}

// upTo adds an event to a transaction, and to all transactions of the same origin and epoch up to
// the low-water mark.
func (r *recorder) upTo(last core.TxID, low uint32, e specs.TraceEvent) {
	for i := range r.txns {
		tx := r.txns[i].ID
		if tx == last || tx.Origin == last.Origin && tx.Epoch == last.Epoch && tx.Seq <= low {
			r.addOnce(tx, e)
		}
	}
}

// message handles a message that has been sent.
func (r *recorder) message(m *core.Message) {
	e := specs.TraceEvent{Bal: ballot(m.Bal)}
	switch {
	case m.From.Kind == core.RM && m.Votes.Instances() != 0:
		e = specs.TraceEvent{Type: specs.TraceVote, ID: m.From.ID, To: rmState(m.Votes.Of(m.From.ID))}
	case m.From.Kind == core.RM && m.To.Kind == core.Resource && m.Type == core.MsgCommit:
		e = specs.TraceEvent{Type: specs.TraceOutcome, ID: m.From.ID, To: specs.Committed}
	case m.From.Kind == core.RM && m.To.Kind == core.Resource && m.Type == core.MsgAbort:
		e = specs.TraceEvent{Type: specs.TraceOutcome, ID: m.From.ID, To: specs.Aborted}
	case m.Type == core.MsgPhase1a:
		e.Type = specs.TracePhase1a
	case m.Type == core.MsgPhase2a && m.From.Kind == core.Leader:
		e.Type = specs.TracePhase2a
		e.Prepared, e.Aborted = uint64(m.Votes.Prepared), uint64(m.Votes.Aborted)
		e.Set, e.Joined = entry(m.Val, m.Joined)
	case m.Type == core.MsgCommit:
		e.Type, e.To = specs.TraceDecide, specs.Committed
	case m.Type == core.MsgAbort:
		e.Type, e.To = specs.TraceDecide, specs.Aborted
	case m.Type == core.MsgForget, m.Type == core.MsgForgotten:
		r.upTo(m.Tx, m.Low, specs.TraceEvent{Type: specs.TraceOver})
		return
	default:
		return
	}
	r.addOnce(m.Tx, e)
}

func (r *recorder) add(tx core.TxID, e specs.TraceEvent) {
	e.At = r.at
	for i := range r.txns {
		if r.txns[i].ID == tx {
			r.traces[i].Events = append(r.traces[i].Events, e)
		}
	}
}

// addOnce is like add, but skips an event that the trace already has.
func (r *recorder) addOnce(tx core.TxID, e specs.TraceEvent) {
	for i := range r.txns {
		seen := func(old specs.TraceEvent) bool { old.At = ""; return old == e }
		if r.txns[i].ID == tx && slices.ContainsFunc(r.traces[i].Events, seen) {
			return
		}
	}
	r.add(tx, e)
}

func rmState(v core.Value) specs.RMState {
	switch v {
	case core.Prepared:
		return specs.Prepared
	case core.Committed:
		return specs.Committed
	case core.Aborted:
		return specs.Aborted
	default:
		panic(fmt.Sprintf("tla: a record with the value %v", v))
	}
}
