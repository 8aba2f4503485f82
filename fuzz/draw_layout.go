package fuzz

import (
	"cmp"
	"fmt"
	"math/rand/v2"

	"paxoscommit/core"
)

// size describes how a role count is drawn.
type size struct {
	fixed       int    // if nonzero, the count
	usual       [8]int // equally likely counts, before they are fitted to the limits
	least, most int
}

// fit moves a usual count within the limits, and keeps its class if they allow that. Three stands
// for the smallest group, five for the next of that parity, and two for the other parity. Only in
// an even group can half pass for a majority. Clamping would give nearly all runs the lower limit.
func (s *size) fit(count int) int {
	if s.least >= 3 {
		if count == 2 {
			count = 4
		}
		count += s.least - 3
	}
	return min(max(count, s.least), s.most)
}

// sizes returns the distributions of the numbers of resource managers, acceptors, leaders,
// registrars and replicas.
func (o *Options) sizes() [5]size {
	least, most := o.Protocol.Limits()
	most = most.Clamp(core.Sizes{}, core.Sizes{
		RMs: core.MaxRMs, Acceptors: core.MaxAcceptors, Leaders: core.MaxLeaders, Registrars: 1,
		Replicas: core.MaxReplicas,
	})
	rms := [8]int{1, 2, 2, 2, 3, 3, 3, 3}
	leaders, group := [8]int{1, 1, 2, 2, 2, 2, 3, 3}, [8]int{1, 2, 3, 3, 3, 3, 3, 5}
	// Without acceptors and replicas, any quorum consists of other roles. A protocol that needs three
	// leaders probably has quorums of them too.
	hasGroup := most.Acceptors+most.Replicas > 0
	if least.Leaders > 2 || (most.Leaders > 2 && !hasGroup) {
		leaders = group
	} else if !hasGroup {
		rms = [8]int{1, 2, 2, 3, 3, 3, 3, 5}
	}
	return [...]size{
		{o.RMs, rms, max(least.RMs, 1), most.RMs},
		{o.Acceptors, group, least.Acceptors, most.Acceptors},
		{o.Leaders, leaders, least.Leaders, most.Leaders},
		{o.Registrars, [8]int{1, 1}, least.Registrars, most.Registrars},
		{o.Replicas, group, least.Replicas, most.Replicas},
	}
}

// Drawn lists the possible counts of each role, in ascending order.
type Drawn struct {
	RMs        []int `json:"rms"`
	Acceptors  []int `json:"acceptors"`
	Leaders    []int `json:"leaders"`
	Registrars []int `json:"registrars"`
	Replicas   []int `json:"replicas"`
}

// Drawn returns the role counts that runs with these options can have.
func (o *Options) Drawn() Drawn {
	var n [5][]int
	for i, s := range o.sizes() {
		if s.fixed != 0 {
			n[i] = []int{s.fixed}
			continue
		}
		for count := s.least; count <= max(s.least, s.most); count++ {
			n[i] = append(n[i], count)
		}
	}
	return Drawn{n[0], n[1], n[2], n[3], n[4]}
}

// layoutAttempts is how often sizes are drawn before the protocol's rejection becomes an error. A
// protocol may reject some sizes within its limits, such as an even number of acceptors.
const layoutAttempts = 1000

// drawLayout draws the role counts, their placement on nodes, and the protocol's options. If the
// protocol rejects the result, it falls back to one node per role and no options, and then to
// other counts.
func (d *drawer) drawLayout() (err error) {
	l := &d.config.Layout
	if d.rare == usual && d.oneIn(16) && d.drawServers() {
		return nil
	}
	for attempt := range layoutAttempts {
		if err = l.Apart(d.drawSizes(d.rare == anySize && attempt < layoutAttempts/2)); err != nil {
			continue
		}
		if d.oneIn(4) && !d.Apart {
			placeTogether(d.rng, l)
		}
		l.Options = d.rng.Uint32() >> (maxOptions - d.numOptions)
		if d.Protocol.Validate(l) == nil {
			return nil
		}
		if err = cmp.Or(l.Apart(l.Sizes), d.Protocol.Validate(l)); err == nil {
			return nil
		}
	}
	return err
}

// checkDistributed returns an error if the limits allow several resource managers, but Validate
// accepts only one. Rejected sizes are drawn again, so every run would pass without testing
// atomic commit.
func (o *Options) checkDistributed() error {
	if o.RMs != 0 || o.Coverage != nil || o.sizes()[0].most < 2 {
		return nil
	}
	r := newRunner(o)
	l := &r.config.Layout
	for range layoutAttempts {
		if err := r.drawer.drawLayout(); err != nil || l.RMs > 1 {
			return err
		}
	}
	s := l.Sizes
	s.RMs = 2
	return fmt.Errorf("%w: %s accepts only one resource manager, although its Limits allow more: %w",
		ErrUsage, o.Protocol.Name(), cmp.Or(l.Apart(s), o.Protocol.Validate(l)))
}

// drawSizes draws the numbers of roles that the options do not fix.
func (d *drawer) drawSizes(wholeRange bool) core.Sizes {
	var n [5]int
	for i := range d.counts {
		switch s := &d.counts[i]; {
		case s.fixed != 0 || s.least >= s.most:
			n[i] = cmp.Or(s.fixed, s.least)
		case wholeRange:
			n[i] = d.drawCount(s.least, s.most)
		default:
			count := s.usual[d.rng.IntN(len(s.usual))]
			if count == 3 && d.oneIn(16) { // an even group, or one that survives two failures
				count += 1 + d.rng.IntN(2)
			}
			n[i] = s.fit(count)
		}
	}
	return core.Sizes{
		RMs: n[0], Acceptors: n[1], Leaders: n[2], TMs: d.least.TMs, Registrars: n[3], Replicas: n[4],
	}
}

// drawCount draws a number from a range, with extra weight on both ends and on small numbers.
func (d *drawer) drawCount(least, most int) int {
	switch d.rng.IntN(8) {
	case 0:
		return least
	case 1, 2:
		return most
	case 3, 4:
		return least + d.rng.IntN(most-least+1)
	default:
		return least + d.rng.IntN(min(most-least+1, 7))
	}
}

// drawServers draws the layout of a deployment: three or five servers, each with an acceptor and a
// leader, and one more node with the resource managers. Some have as many resource managers as
// possible, as paxoscommit serve does. It reports whether the options and the protocol allow that.
func (d *drawer) drawServers() bool {
	l, s, servers := &d.config.Layout, d.drawSizes(false), 3+2*d.rng.IntN(2)
	s.Acceptors, s.Leaders = cmp.Or(d.Acceptors, servers), cmp.Or(d.Leaders, servers)
	s.Registrars = cmp.Or(d.Registrars, d.least.Registrars)
	if d.oneIn(8) {
		s.RMs = cmp.Or(d.RMs, d.counts[0].most)
	}
	if d.Apart || s.Acceptors != s.Leaders || s.Replicas > 0 || s.Clamp(d.least, d.most) != s {
		return false
	}
	*l = core.Layout{}
	l.Sizes = s
	var buf [128]core.Role
	for _, r := range l.AppendRoles(buf[:0]) {
		if r.Kind == core.Acceptor || r.Kind == core.Leader {
			l.Place(r, core.NodeID(r.ID))
		} else {
			l.Place(r, core.NodeID(s.Acceptors+1))
		}
	}
	return d.Protocol.Validate(l) == nil
}

// placeTogether colocates the roles on a few nodes, keeping the replicas of a role apart where
// possible.
func placeTogether(rng *rand.Rand, l *core.Layout) {
	nodes := 1 + rng.IntN(max(l.RMs, l.Acceptors, l.Replicas))
	l.Nodes = 0
	var buf [64]core.Role
	for _, r := range l.AppendRoles(buf[:0]) {
		i := int(r.ID) - 1 + max(int(r.Replica)-1, 0)
		l.Place(r, core.NodeID(i%nodes+1))
	}
}
