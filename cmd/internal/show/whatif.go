package show

import (
	"slices"

	"paxoscommit/cmd/internal/drill"
	"paxoscommit/core"
	"paxoscommit/harness"
)

// Failure is a fault for the what-if analysis.
type Failure uint8

// The failures. The zero value means none.
const (
	Dies   Failure = iota + 1 // permanent crash; its messages in flight are lost
	CutOff                    // permanent partition from all other nodes
)

// String returns the failure as a verb phrase, such as "crashes".
func (f Failure) String() string {
	return [...]string{"keeps running", "crashes", "is partitioned"}[f]
}

// Failures returns the failures by their command-line names. The empty name means none.
func Failures() map[string]Failure { return map[string]Failure{"": 0, "die": Dies, "cut": CutOff} }

// Danger is the worst consequence of a failure.
type Danger uint8

// The dangers.
const (
	NoDanger Danger = iota // all survivors reach the same outcome
	Stranded               // only the partitioned process blocks
	Doubt                  // a live resource manager blocks in doubt, with its locks held
	Split                  // atomicity or another property is violated
)

// String returns the danger's CSS class.
func (d Danger) String() string { return [...]string{"nothing", "alone", "doubt", "split"}[d] }

// WhatIf computes the consequence of each node's failure after each row in [from, to). It injects
// the failure, and continues the real protocol under fair scheduling. Later drawings show the
// result, unless f is zero.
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

// DangerAt returns the result of WhatIf for a row and a node.
func (p *Picture) DangerAt(row int, n core.NodeID) Danger {
	if p.failure == 0 || p.found[row] == nil {
		return NoDanger
	}
	return p.found[row][n]
}

// Worst returns the worst result of WhatIf.
func (p *Picture) Worst() Danger {
	worst := NoDanger
	for _, row := range p.found {
		worst = slices.Max(append(row, worst))
	}
	return worst
}

// drawDangers shades the lane of each process where its failure would do harm.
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
			top := d.y(from)
			bottom := max(d.y(to), top+4) // a sketch leaves out steps
			if danger != NoDanger {
				d.add(ground, top, bottom, `<rect class="%v" x="%.1f" y="%.1f" width="%.1f" height="%.1f" `+
					`rx="5"/>`, danger, d.xs[i]-half, top, 2*half, bottom-top)
			}
		}
	}
}

// dangers fails each node in a copy of the simulation. It returns the harm that would not occur
// without the failure.
func (p *Picture) dangers(row int, now, future *harness.World) []Danger {
	future.CopyFrom(now)
	future.Continue(nil)
	anyway := assess(future)
	l := &now.Config().Layout
	list := make([]Danger, l.Nodes+1)
	for _, r := range l.AppendRoles(nil) {
		n := l.NodeOf(r)
		if list[n] != NoDanger || !now.Up(n) || p.failure == CutOff && p.isCutOff(n, row) {
			continue
		}
		future.CopyFrom(now)
		if p.failure == Dies {
			drill.Failure{Die: []core.Role{r}}.Happen(future, nil)
		} else {
			drill.Failure{Cut: []core.Role{r}}.Happen(future, nil)
		}
		future.Continue(nil)
		for i, danger := range assess(future) {
			if danger <= anyway[i] {
				continue
			}
			rm := core.Role{Kind: core.RM, ID: uint8(i%l.RMs + 1)}
			if danger == Doubt && p.failure == CutOff && l.NodeOf(rm) == n {
				danger = Stranded
			}
			list[n] = max(list[n], danger)
		}
	}
	return list
}

// isCutOff reports whether a node is already partitioned after a row.
func (p *Picture) isCutOff(n core.NodeID, row int) bool {
	return slices.ContainsFunc(p.CutOff, func(r Region) bool {
		return r.Node == n && r.From <= row && row < r.To
	})
}

// assess returns the danger for each resource manager in each transaction.
func assess(w *harness.World) (all []Danger) {
	for tx := range w.Config().Txns {
		for rm := range w.Config().Layout.RMs {
			danger := NoDanger
			switch {
			case w.Violation() != nil:
				danger = Split
			case drill.StateOf(w, tx, uint8(rm+1)) == drill.Blocked:
				danger = Doubt
			}
			all = append(all, danger)
		}
	}
	return all
}
