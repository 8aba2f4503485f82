package bank

import (
	"errors"
	"fmt"
	"slices"

	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// Node is a driver.Node with the banks of its resource managers. Demonstrations and simulations use
// it.
type Node struct {
	driver.Node
	databases
}

// databases holds the banks of one node. They write to the node's log.
type databases struct {
	InLog   bool  // false if the databases run outside the node
	Opening int64 // the initial balance of each account
	banks   []Bank
	work    core.Table[Work] // the work of the transactions known here
	over    core.Finished    // transactions whose work is no longer needed

	remembers bool // restoreLegacyVote has consumed a record of the log
}

// Reset makes n a node with an empty log. Without InLog it accepts no messages for a database, and
// logs only the state machine's records.
func (n *Node) Reset(l *core.Layout, id core.NodeID) {
	n.Node.Reset(l, id)
	n.banks, n.remembers = n.banks[:0], false
	n.work.Clear()
	n.over.Clear()
	if !n.InLog {
		return
	}
	for rm := uint8(1); int(rm) <= l.RMs; rm++ {
		if l.NodeOf(core.Role{Kind: core.Resource, ID: rm}) == id {
			extend(&n.banks).Reset(rm, l.RMs, n.Opening)
		}
	}
}

// CopyFrom makes n equal to src, as driver.Node.CopyFrom does.
func (n *Node) CopyFrom(src *Node) {
	n.Node.CopyFrom(&src.Node)
	n.copyFrom(&src.databases)
}

func (d *databases) copyFrom(src *databases) {
	d.InLog, d.Opening, d.banks, d.remembers = src.InLog, src.Opening, d.banks[:0], src.remembers
	for i := range src.banks {
		extend(&d.banks).CopyFrom(&src.banks[i])
	}
	d.work.CopyFrom(&src.work)
	d.over.CopyFrom(&src.over)
}

// extend grows a slice by one element, and returns that element. It reuses capacity, so the element
// may hold stale data.
func extend[T any](list *[]T) *T {
	i := len(*list)
	*list = slices.Grow(*list, 1)[:i+1]
	return &(*list)[i]
}

// Bank returns the database of a resource manager, or nil if it is not on this node.
func (d *databases) Bank(rm uint8) *Bank {
	for i := range d.banks {
		if d.banks[i].RM == rm {
			return &d.banks[i]
		}
	}
	return nil
}

// Know registers the work of a transaction. A database needs it to prepare, and messages do not
// carry it. Know ignores finished transactions, which a delayed message may mention again.
func (d *databases) Know(tx core.TxID, w Work) {
	if !d.over.Has(tx) {
		*d.work.Put(tx) = w
	}
}

// Work returns the work of a transaction, or nil if it is unknown.
func (d *databases) Work(tx core.TxID) *Work { return d.work.Get(tx) }

// Step processes an input for the state machine or for a database. As in core.Machine, an error
// leaves the state unchanged.
func (n *Node) Step(in *core.Input, out *driver.Output) error {
	if !n.InLog {
		return n.Node.Step(in, out)
	}
	if in.Type == core.InputMessage && in.Msg.To.Kind == core.Resource {
		out.Reset()
		err := n.take(&in.Msg, out)
		n.Gate(out)
		return err
	}
	err := n.Node.Step(in, out)
	if err == nil {
		n.forget(in, &out.Output)
	}
	return err
}

// forget discards the work of transactions that a message of this step declares finished.
func (d *databases) forget(in *core.Input, out *core.Output) {
	if in.Type == core.InputMessage {
		d.observe(&in.Msg)
	}
	for i := range out.Send {
		d.observe(&out.Send[i])
	}
	for i := range out.Gated {
		d.observe(&out.Gated[i])
	}
	// After a restart only the state machine knows which transactions are finished. Without this loop,
	// the work registered for a delayed message would leak.
	for _, x := range out.Dropped {
		if x.Reason == core.DropFinished {
			d.work.Delete(x.Tx)
		}
	}
}

// observe is forget for one message.
func (d *databases) observe(m *core.Message) {
	if m.Type == core.MsgForget || m.Type == core.MsgForgotten {
		d.end(m)
	}
}

// end discards the transactions that m declares finished. It returns early if they are already
// known to be finished, which is the usual case.
func (d *databases) end(m *core.Message) {
	if d.over.Has(m.Tx) && m.Low <= d.over.Low(m.Tx) {
		return
	}
	core.Forget(&d.over, &d.work, m.Tx, m.Low)
	for i := range d.banks { // bounds their log; mutant N17 omits it
		d.banks[i].Close(m.Tx, m.Low)
	}
}

// Replay returns a function that consumes log entries, as driver.Node.Replay does.
func (n *Node) Replay() func(entry []byte) error {
	return func(entry []byte) error {
		e, err := ParseEntry(entry)
		if err != nil {
			return err
		}
		if !e.IsOfNode() {
			return n.repeat(&e)
		}
		err = n.Repeat(&e.Entry)
		if e.Old && e.Record.Role.Kind == core.RM && errors.Is(err, core.ErrMalformed) {
			return n.restoreLegacyVote(&e.Record)
		}
		return err
	}
}

// repeat redoes a log entry on its database, for each transaction that the entry covers.
func (d *databases) repeat(e *Entry) error {
	b := d.Bank(e.RM)
	if b == nil {
		return fmt.Errorf("%w: entry for rm%d, which is not on this node", driver.ErrEntry, e.RM)
	}
	for Replay(b, e); e.Tx.Seq < e.Last; Replay(b, e) {
		e.Tx.Seq++
	}
	return nil
}

// Replay redoes a log entry on a bank, and returns its effect.
func Replay(b *Bank, e *Entry) Effect {
	switch e.Type {
	case EntryHeld:
		// Recovery needs the full participant set. Mutant N09 restores only one participant.
		m := core.Message{Tx: e.Tx, Members: e.Members, Bal: e.Bal, Branch: e.Branch}
		b.Hold(&m, e.Work)
		b.Close(e.Tx, e.Low)
		return Held
	case EntryApplied:
		if b.Finish(e.Tx, e.Val) {
			return Applied
		}
		return NotHeld
	case EntryDropped:
		held := b.Finish(e.Tx, core.Aborted)
		b.Close(e.Tx, e.Low)
		if held {
			return RolledBack
		}
		return Refused
	case EntryBalances:
		b.SetBalances(e.Reads)
		return NoEffect
	default:
		return NoEffect
	}
}

// Restart resumes the node, as driver.Node.Restart does, and the databases report their prepared
// transactions. Mutant N04 omits the report.
func (n *Node) Restart(out *driver.Output) error {
	if !n.InLog || n.Starts() == 1 {
		return n.Node.Restart(out)
	}
	err := n.Step(&core.Input{Type: core.InputRestart}, out)
	for i := range n.banks {
		n.banks[i].Found(func(m core.Message) { out.Send = append(out.Send, m) })
	}
	return err
}

// take passes a message to its database. The response is sent once its effect is durable.
func (d *databases) take(m *core.Message, out *driver.Output) error {
	b := d.Bank(m.To.ID)
	if b == nil {
		return fmt.Errorf("%v: %w", m, core.ErrMisrouted)
	}
	w, ended := d.Work(m.Tx), b.Named(m)
	did, answer, err := b.Take(m, w)
	if answer.Val != core.NoValue {
		out.Gated = append(out.Gated, answer) // mutant N01 sends it before the sync
	}
	e := Entry{RM: b.RM, Tx: m.Tx}
	switch did {
	case Held: // mutant N02 does not log it
		e.Type, e.Members, e.Bal, e.Branch, e.Work = EntryHeld, m.Members, m.Bal, m.Branch, *w
		for _, a := range w.Read {
			if b.Has(a) {
				e.Reads = append(e.Reads, b.Balance(a))
			}
		}
	case Refused:
		// A vote to abort is durable. Otherwise the next incarnation could prepare the same transaction.
		// Mutant N10 does not log it.
		e.Type = EntryDropped
	case Applied: // mutant N03 does not log it
		e.Type, e.Tx, e.Val = EntryApplied, ended, answer.Val
	case RolledBack: // unless logged, it is prepared again after a restart (mutant N08)
		e.Type, e.Tx = EntryDropped, ended
	default:
		return err
	}
	// The low-water mark covers transactions that never reached this database. Otherwise each of them
	// would leave a gap, and the entries above the gap would stay in the log forever.
	e.Low = b.Low(e.Tx)
	out.Entry = e.Append(out.Entry)
	return nil
}

// AppendKey appends the state of the machine and of the node's databases.
func (n *Node) AppendKey(dst []byte) []byte {
	for i := range n.banks {
		dst = n.banks[i].AppendKey(dst)
	}
	return n.Node.AppendKey(dst)
}
