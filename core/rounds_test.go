package core_test

import "paxoscommit/core"

// rounds is a minimal simulator for benchmarks. A message sent in one round arrives in the next,
// and records are durable by then. Databases vote prepared and apply every outcome. Timers never
// fire. Messages are not copied, so the benchmark measures little but the state machines.
type rounds struct {
	layout  *core.Layout
	nodes   []core.Machine // by id
	in      core.Input
	out     *core.Output // of this round
	last    *core.Output // of the round before, while it arrives
	commits int          // reported to the client
}

// newRounds returns a simulator whose nodes run the protocol, with empty logs.
func newRounds(p core.Protocol, l *core.Layout) *rounds {
	w := &rounds{layout: l, nodes: make([]core.Machine, l.Nodes+1)}
	w.out, w.last = &core.Output{}, &core.Output{}
	w.in.Type = core.InputMessage
	for id := 1; id <= l.Nodes; id++ {
		w.nodes[id] = p.New()
		w.nodes[id].Reset(l, core.NodeID(id))
	}
	return w
}

// request makes client 1 submit its transaction seq, in which all resource managers participate.
func (w *rounds) request(to core.Role, seq int) {
	core.PutMessage(&w.out.Send, core.MsgRequest, core.Role{Kind: core.Client, ID: 1}, to,
		core.TxID{Origin: 1, Seq: uint32(seq)}, core.FullSet(w.layout.RMs))
}

// run runs until no message is in flight, or a machine returns an error.
func (w *rounds) run() error {
	for len(w.out.Send)+len(w.out.Gated) > 0 {
		w.last, w.out = w.out, w.last
		w.out.Reset()
		if err := w.deliver(w.last.Send); err != nil {
			return err
		}
		if err := w.deliver(w.last.Gated); err != nil {
			return err
		}
	}
	return nil
}

func (w *rounds) deliver(arriving []core.Message) error {
	for i := range arriving {
		m := &arriving[i]
		switch m.To.Kind {
		case core.Client:
			if m.Type == core.MsgCommit {
				w.commits++
			}
		case core.Resource:
			w.resource(m)
		default:
			w.in.Msg = *m
			if err := w.nodes[w.layout.NodeOf(m.To)].Step(&w.in, w.out); err != nil {
				return err
			}
		}
	}
	return nil
}

// resource gives the answer of a database to a message.
func (w *rounds) resource(m *core.Message) {
	switch m.Type {
	case core.MsgPrepare:
		w.answer(m, core.MsgVote, core.Prepared)
	case core.MsgCommit:
		w.answer(m, core.MsgDone, core.Committed)
	default: // forget: there is nothing to remember
	}
}

func (w *rounds) answer(m *core.Message, t core.MsgType, v core.Value) {
	core.PutMessage(&w.out.Send, t, m.To, m.From, m.Tx, m.Members).Val = v
}
