package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// trackOpen records when each open transaction was first seen. It builds a new map, because a
// snapshot may be reading the old one.
func (s *server) trackOpen() {
	since, now := make(map[core.TxID]time.Time, len(s.openSince)), time.Now()
	s.process.Machine().(*core.Process).Open(func(_ core.Role, tx core.TxID) {
		at, ok := s.openSince[tx]
		if !ok {
			at = now
		}
		since[tx] = at
	})
	s.openSince = since
}

// snapshot is a copy of the state machine, for queries. Querying the live one could change an
// outcome: a leader aborts a transaction that it first sees in a query, although its client may
// still be preparing it.
type snapshot struct {
	core.Machine
	id    uint8
	since map[core.TxID]time.Time
	value core.Value // the cached outcome of the queried transaction, if any
}

// takeSnapshot returns nil if the server is shutting down.
func (s *server) takeSnapshot(ctx context.Context, about core.TxID) *snapshot {
	made := make(chan *snapshot, 1)
	s.host.Do(func() {
		r := &snapshot{link.Protocol().New(), uint8(s.ID), s.openSince, s.outcomes.values[about]}
		r.Reset(s.layout, core.NodeID(s.ID))
		r.CopyFrom(s.process.Machine())
		made <- r
	})
	select {
	case r := <-made:
		return r
	case <-ctx.Done():
		return nil
	}
}

// step applies an input to the snapshot, and returns the messages that it would send.
func (r *snapshot) step(in *core.Input) []core.Message {
	var out core.Output
	if r.Step(in, &out) != nil {
		return nil
	}
	return append(out.Send, out.Gated...)
}

// maxListed is the number of open transactions that a status lists.
const maxListed = 100

// oldest returns the oldest open transactions.
func (r *snapshot) oldest() []link.Open {
	var ids []core.TxID
	for tx := range r.since {
		ids = append(ids, tx)
	}
	slices.SortFunc(ids, func(a, b core.TxID) int {
		return cmp.Or(r.since[a].Compare(r.since[b]), cmp.Compare(a.Word(), b.Word()))
	})
	var list []link.Open
	for _, tx := range ids[:min(len(ids), maxListed)] {
		if t := r.describe(tx); t.ID != "" { // otherwise it has finished in the meantime
			list = append(list, t)
		}
	}
	return list
}

// describe derives the state of an open transaction from the messages that its retry timers would
// retransmit. Each message names the participants, and the outcome goes to those that have not
// applied it.
func (r *snapshot) describe(tx core.TxID) link.Open {
	t := link.Open{Seconds: seconds(r.since[tx])}
	var missing core.Set
	for _, kind := range []core.RoleKind{core.Acceptor, core.Leader} {
		for _, m := range r.step(&core.Input{Type: core.InputTimer, Timer: core.Timer{
			Kind: core.TimerRetry, Role: core.Role{Kind: kind, ID: r.id}, Tx: tx,
		}}) {
			t.ID, t.Databases = link.ID(tx, m.Members), numbers(m.Members)
			if v := outcomeOf(&m); v != core.NoValue {
				t.Outcome, missing = v.String(), missing.With(m.To.ID)
			}
		}
	}
	t.Missing = numbers(missing)
	return t
}

// outcome returns what this server knows of a transaction, by sending the snapshot a MsgQuery.
func (r *snapshot) outcome(tx core.TxID, members core.Set) link.Became {
	isOpen := false
	r.Machine.(*core.Process).Open(func(_ core.Role, t core.TxID) { isOpen = isOpen || t == tx })
	// If the transaction is not open but its takeover timer still has an effect, it has finished and
	// the leader is recovering its outcome from the acceptors.
	isSought := !isOpen && len(r.step(&core.Input{Type: core.InputTimer, Timer: core.Timer{
		Kind: core.TimerTakeOver, Role: core.Role{Kind: core.Leader, ID: r.id}, Tx: tx,
	}})) > 0
	v := r.value
	for _, m := range r.step(&core.Input{Type: core.InputMessage, Msg: core.Message{
		Type: core.MsgQuery, From: core.Role{Kind: core.Client, ID: 1},
		To: core.Role{Kind: core.Leader, ID: r.id}, Tx: tx, Members: members,
	}}) {
		if m.Type == core.MsgForgotten && v == core.NoValue {
			return link.BecameForgotten
		}
		v = cmp.Or(v, outcomeOf(&m))
	}
	switch {
	case v != core.NoValue:
		return link.Became(v.String())
	case isOpen:
		return link.BecameOpen
	case isSought:
		return link.BecameForgotten
	}
	return link.BecameUnheard
}

// outcomeOf returns the outcome that a message carries, or NoValue.
func outcomeOf(m *core.Message) core.Value {
	for _, v := range []core.Value{core.Committed, core.Aborted} {
		if m.Type == core.OutcomeMsg(v) {
			return v
		}
	}
	return core.NoValue
}

func seconds(since time.Time) int { return int(time.Since(since).Seconds()) }
