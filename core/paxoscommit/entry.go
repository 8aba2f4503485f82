package paxoscommit

import (
	"paxoscommit/core"
)

// entry is the value of the registrar's instance (section 6): prepared with the set of resource
// managers that have joined, or aborted. The zero entry is none.
type entry struct {
	val    core.Value
	joined core.Set
}

func entryOf(m *core.Message) entry { return entry{m.Val, m.Joined} }

func (e entry) isSet() bool { return e.val != core.NoValue }

// union returns e, or f if e is none.
func (e entry) union(f entry) entry {
	if e.isSet() {
		return e
	}
	return f
}

func (e entry) describe(f core.Fields, name, of string) core.Fields {
	return f.Value(name, e.val).Set(of, e.joined)
}

// outcome returns the outcome that these chosen values decide, or NoValue. A transaction is
// committed when the registrar's instance chose a set and every resource manager in it is prepared.
// It is aborted when any instance chose aborted (section 6). Only a resource manager that has
// joined votes, so an abort need not wait for the set. Without a registrar, the set consists of all
// members.
func outcome(v core.Votes, e entry, members core.Set, l *core.Layout) core.Value {
	switch {
	case l.Registrars == 0:
		return v.Outcome(members)
	case e.val == core.Prepared:
		// Only resource managers that joined vote. Mutant G10 counts the others, and turns a commit into
		// an abort.
		return v.Outcome(e.joined)
	case e.val == core.Aborted || v.Aborted&members != 0:
		return core.Aborted
	}
	// Prepared votes decide nothing without the set, whose instance may choose aborted. Mutant G03
	// commits on the votes alone.
	return core.NoValue
}
