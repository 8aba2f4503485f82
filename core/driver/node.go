package driver

import "paxoscommit/core"

// Node is the pure half of a node. Its exported fields are plain data: package explore compares
// them, and makes nodes from them. A type around it can write to its log too, as bank.Node does.
type Node struct {
	Machine core.Machine
	Written int // entries in the log, durable or not
	Durable int // entries that are durable
	Waiting []Waiting
	starts  int
	replay  *replay // nil before the first Repeat
}

// replay is memory for Node.Repeat.
type replay struct {
	in  core.Input
	out core.Output
}

// Waiting is a message that leaves when At entries are durable. The first to leave is in front.
type Waiting struct {
	At  int
	Msg core.Message
}

// Output is what a node wants done because of one call, which first empties it. All of Send may
// leave at once. Gated is there for observers. If the log is durable its messages are also in Send,
// otherwise they wait in the node.
type Output struct {
	core.Output
	Entry []byte // one more entry for the log, or none
	buf   []byte
}

// Reset empties the output.
func (o *Output) Reset() {
	o.Output.Reset()
	o.Entry = o.Entry[:0]
}

// Log appends to a log what belongs there: each entry in order, good until write returns.
func (o *Output) Log(write func(entry []byte)) {
	for i := range o.Records {
		o.buf = appendRecord(o.buf[:0], &o.Records[i], 0)
		write(o.buf)
	}
	if len(o.Entry) > 0 {
		write(o.Entry)
	}
}

// Base returns the node, also from a type around it.
func (n *Node) Base() *Node { return n }

// Reset makes n a node with an empty log.
func (n *Node) Reset(l *core.Layout, id core.NodeID) {
	n.Machine.Reset(l, id)
	n.Written, n.Durable, n.Waiting, n.starts = 0, 0, n.Waiting[:0], 0
}

// CopyFrom makes n equal to src, a node of the same protocol, and shares nothing with it. If src
// has no machine, because it is down, n keeps its own.
func (n *Node) CopyFrom(src *Node) {
	if src.Machine != nil {
		n.Machine.CopyFrom(src.Machine)
	}
	n.Written, n.Durable, n.starts = src.Written, src.Durable, src.starts
	n.Waiting = append(n.Waiting[:0], src.Waiting...)
}

// Step gives an input to the machine. An error is as in core.Machine: nothing has changed.
func (n *Node) Step(in *core.Input, out *Output) error {
	out.Reset()
	err := n.Machine.Step(in, &out.Output)
	if len(out.Records)+len(out.Gated) > 0 {
		n.Gate(out)
	}
	return err
}

// Gate lets messages wait until everything is durable that the node has written so far, this output
// included. Without the last: N06.
func (n *Node) Gate(out *Output) {
	n.Written += len(out.Records)
	if len(out.Entry) > 0 {
		n.Written++
	}
	if n.IsSynced() {
		out.Send = append(out.Send, out.Gated...)
		return
	}
	for i := range out.Gated {
		n.Waiting = append(n.Waiting, Waiting{n.Written, out.Gated[i]})
	}
}

// Synced says that so many entries of the log are durable, and sends what has waited for them, but
// no other message: N05. After a restart it also says how many entries there are.
func (n *Node) Synced(entries int, out *Output) {
	out.Reset()
	n.Durable, n.Written = entries, max(entries, n.Written)
	free := 0
	for ; free < len(n.Waiting) && n.Waiting[free].At <= entries; free++ {
		out.Send = append(out.Send, n.Waiting[free].Msg)
	}
	if free > 0 {
		n.Waiting = append(n.Waiting[:0], n.Waiting[free:]...)
	}
}

// IsSynced tells whether the log is durable to its end.
func (n *Node) IsSynced() bool { return n.Durable == n.Written }

// Crash drops what was not durable, and what has waited for it.
func (n *Node) Crash() { n.Written, n.Waiting = n.Durable, n.Waiting[:0] }

// Replay returns a function that takes the entries of the log, one after the other, after a Reset.
// Its errors are ErrEntry, ErrNewer and those of the machine.
func (n *Node) Replay() func(entry []byte) error {
	return func(entry []byte) error {
		e, err := ParseEntry(entry)
		if err != nil {
			return err
		}
		return n.Repeat(&e)
	}
}

// Repeat is Replay for an entry that has been read.
func (n *Node) Repeat(e *Entry) error {
	if e.Type == EntryStart {
		n.starts = max(n.starts+1, e.Starts)
		return nil
	}
	if n.replay == nil {
		n.replay = &replay{in: core.Input{Type: core.InputRecord}}
	}
	in, out := &n.replay.in, &n.replay.out
	for in.Rec = e.Record; ; in.Rec.Tx.Seq++ {
		out.Reset()
		if err := n.Machine.Step(in, out); err != nil || in.Rec.Tx.Seq >= e.Last {
			return err
		}
	}
}

// Start ends the replay. What it writes must be durable, and Synced called, before Restart. Without
// that, a start after a crash could be taken for the first.
func (n *Node) Start(out *Output) {
	out.Reset()
	n.starts++
	out.Entry = (&Entry{Type: EntryStart, Starts: n.starts}).Append(out.Entry)
	n.Written++
}

// Starts returns how often the node has started, this time included. It is 0 before Start.
func (n *Node) Starts() int { return n.starts }

// Restart lets the node go on where its log ends, unless it has started for the first time.
func (n *Node) Restart(out *Output) error {
	if n.starts == 1 {
		out.Reset()
		return nil
	}
	return n.Step(&core.Input{Type: core.InputRestart}, out)
}

// AppendKey appends the state of the machine.
func (n *Node) AppendKey(dst []byte) []byte { return n.Machine.AppendKey(dst) }
