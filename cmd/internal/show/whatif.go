package show

import (
	"fmt"
	"slices"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// Failure is a fault for the what-if analysis. The zero value means none.
type Failure harness.ActionType

// The failures, as drill.Take injects them.
const (
	Dies   = Failure(harness.Die) // permanent crash; it loses messages in flight
	CutOff = Failure(harness.Cut) // the node moves to the far side of a permanent partition
)

// String returns the words on the failure's button, such as "is partitioned".
func (f Failure) String() string { return harness.ActionType(f).Kind().Says }

// Of returns the failure of a node.
func (f Failure) Of(n core.NodeID) harness.Action {
	return harness.Action{Type: harness.ActionType(f), Node: n}
}

// Failures returns the failures by their command-line names. The empty name means none.
func Failures() map[string]Failure { return map[string]Failure{"": 0, "die": Dies, "cut": CutOff} }

// Danger is the verdict of the run that continues after a failure. It includes harm that the run
// would also have without the failure (mutant what-if-ignores-inevitable-harm).
type Danger uint8

// The dangers.
const (
	NoDanger Danger = iota // no violation, and no live resource manager is in doubt
	Stranded               // only the partitioned process blocks
	Doubt                  // a live resource manager blocks in doubt, with its locks held
	Split                  // atomicity or another property is violated
)

// String returns the danger's CSS class.
func (d Danger) String() string { return [...]string{"nothing", "alone", "doubt", "split"}[d] }

// WhatIf tries each node's failure after each row in [from, to), followed by drill.Continue. Later
// drawings show the result, unless f is zero.
func (p *Picture) WhatIf(f Failure, from, to int) {
	if f != p.failure {
		p.failure, p.found = f, make([][]Danger, len(p.Rows))
	}
	if f == 0 || from >= to {
		return
	}
	world, future := p.World(from), &harness.World{}
	for row := from; row < to; row++ {
		for _, a := range p.taken[len(p.Before(row)):len(p.Before(row+1))] {
			if err := world.Apply(a); err != nil {
				panic(err) // the replay has already applied this action
			}
		}
		if p.found[row] == nil && world.Violation() == nil {
			p.found[row] = p.dangers(row, world, future)
		}
	}
}

// Joins is what a partition does to a node if there is one already. The simulator has only two
// sides, so that node can reach the far side again.
const Joins = "joins the other side"

// Failure says what the last WhatIf has done to a process.
func (p *Picture) Failure() string {
	switch {
	case p.failure == Dies && p.Schedule.Config.Timing == harness.Synchronous:
		return p.failure.String() + " (and loses at most the messages of its last step)"
	case p.failure == Dies:
		return p.failure.String() + " (and loses its messages in flight)"
	case len(p.CutOff) > 0:
		return p.failure.String() + " (or " + Joins + " of an existing partition)"
	}
	return p.failure.String()
}

// Shading says which runs the shading stands for.
func (p *Picture) Shading() string {
	text := fmt.Sprintf("Each shaded place is one run: the process %s after that step, and the run "+
		"continues fairly. Other orders of events were not tried.", p.Failure())
	if p.only != (core.TxID{}) {
		text += fmt.Sprintf(" Blocking counts only in transaction %v.", p.only)
	}
	return text
}

// DangerAt returns the result of WhatIf for a row and a node.
func (p *Picture) DangerAt(row int, n core.NodeID) Danger {
	if p.failure == 0 || p.found[row] == nil {
		return NoDanger
	}
	return p.found[row][n]
}

// Tried returns the number of rows after which WhatIf has tried a failure. None can follow a
// violation, or happen in the liveness phase.
func (p *Picture) Tried() (rows int) {
	for _, row := range p.found {
		if row != nil {
			rows++
		}
	}
	return rows
}

// Worst returns the worst result of WhatIf.
func (p *Picture) Worst() Danger {
	worst := NoDanger
	for _, row := range p.found {
		worst = slices.Max(append(row, worst))
	}
	return worst
}

// drawDangers shades the lane of each process where its failure would do harm. A shade covers whole
// rows, and names its node and rows for the page, which opens the run behind it.
func (d *Drawing) drawDangers() {
	half := min(float64(d.size.Lane)*0.36, 15)
	for i := range d.Lanes {
		l := &d.Lanes[i]
		if l.Node == 0 || l.Role.Kind == core.Resource {
			continue
		}
		for from, to := 0, 0; from < len(d.Rows); from = to {
			danger := d.DangerAt(from, l.Node)
			for to = from; to < len(d.Rows) && d.DangerAt(to, l.Node) == danger; {
				to++
			}
			if danger == NoDanger {
				continue
			}
			top, data := d.y(from), ""
			height := max(d.y(to)-top, 4) // a sketch leaves out steps
			if !d.size.Sketch {
				top -= float64(d.size.Row) / 2
				data = fmt.Sprintf(` data-node="%d" data-from="%d" data-to="%d"`, l.Node, from, to)
			}
			d.add(ground, top, top+height, `<rect class="%v"%s x="%.1f" y="%.1f" width="%.1f" `+
				`height="%.1f" rx="5"/>`, danger, data, d.xs[i]-half, top, 2*half, height)
		}
	}
}

// dangers fails each node in a copy of the simulation, and returns the verdicts by node. It returns
// nil if no node can fail.
func (p *Picture) dangers(row int, now, future *harness.World) (list []Danger) {
	nodes := now.Config().Layout.Nodes
	for n := core.NodeID(1); int(n) <= nodes; n++ {
		if !now.Up(n) || (p.failure == CutOff && p.IsCutOff(n, row)) {
			continue
		}
		future.CopyFrom(now)
		if !drill.Take(future, nil, p.failure.Of(n)) {
			continue
		}
		drill.Continue(future, p.Before(row+1), nil)
		if list == nil {
			list = make([]Danger, nodes+1)
		}
		list[n] = p.assess(future, n)
	}
	return list
}

// IsCutOff reports whether a node is on the far side of a partition after a row.
func (p *Picture) IsCutOff(n core.NodeID, row int) bool {
	return slices.ContainsFunc(p.CutOff, func(r Region) bool {
		return r.Node == n && r.From <= row && row < r.To
	})
}

// assess returns the verdict of a run in which a node has failed.
func (p *Picture) assess(w *harness.World, failed core.NodeID) (worst Danger) {
	if w.Violation() != nil {
		return Split
	}
	for _, rm := range p.blocked(w) {
		if l := &w.Config().Layout; l.Replicas > 0 || l.NodeOf(rm) != failed {
			return Doubt
		}
		worst = Stranded
	}
	return worst
}

// blocked returns the live resource managers that are in doubt about a transaction of the picture.
// The replicas of a resource manager count as one. The shading and the verdict of a run share this
// definition. The color of a lane can differ: a database may prepare after an abort has arrived.
func (p *Picture) blocked(w *harness.World) (list []core.Role) {
	c := w.Config()
	for id := uint8(1); int(id) <= c.Layout.RMs; id++ {
		for i := range c.Txns {
			isShown := p.only == (core.TxID{}) || p.only == c.Txns[i].ID
			if isShown && drill.StateOf(w, i, id) == drill.Blocked {
				list = append(list, core.Role{Kind: core.RM, ID: id})
				break
			}
		}
	}
	return list
}
