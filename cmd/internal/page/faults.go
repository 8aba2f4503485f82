package page

import (
	"fmt"
	"slices"
	"strings"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
)

// faultOf returns the kind of fault that an action is, or 0.
func faultOf(t harness.ActionType) fuzz.Faults {
	if !t.IsFault() {
		return 0
	}
	return 1 << t.Kind().Budget
}

// faultsOf returns the kinds of fault in a schedule. The lost messages of a node that has crashed
// permanently are part of that crash.
func faultsOf(s *harness.Schedule) (faults fuzz.Faults) {
	var dead core.NodeSet
	for i := range s.Actions {
		a := &s.Actions[i].Action
		if a.Type == harness.Settle {
			break // a later timeout is no fault
		}
		if a.Type == harness.Die {
			dead.Add(a.Node)
		}
		if a.Type != harness.Drop || !dead.Has(s.Config.Layout.NodeOf(a.Msg.From)) {
			faults |= faultOf(a.Type)
		}
	}
	return faults
}

// limit is what a protocol cannot promise with a kind of fault.
type limit struct {
	property checker.Property
	who      string
}

// limits returns the limits of a kind of fault. The faults that every commit protocol must handle
// have none.
func limits(fault harness.ActionType) []limit {
	return [harness.NumActionTypes][]limit{
		harness.Drop:      {{checker.NonBlocking, "does not retransmit"}},
		harness.Duplicate: {{checker.Consistency, "is not idempotent"}},
		harness.Crash:     {{checker.Durability, "has no log"}},
		harness.Die:       {{checker.NonBlocking, "needs this node"}},
		harness.Cut: {
			{checker.NonBlocking, "needs the other side"}, {checker.Consistency, "trusts its timeouts"},
		},
		harness.CrashLose: {{checker.Durability, "trusts its log"}},
		harness.Switch:    {{checker.Consistency, "needs fencing"}},
		harness.GoBack:    {{checker.Durability, "trusts its databases"}},
		harness.Replace:   {{checker.Durability, "trusts its log"}},
	}[fault]
}

// caveat returns a limit of a kind of fault as a sentence.
func (l limit) caveat(fault harness.ActionType) string {
	return fmt.Sprintf("If %s, then a protocol that %s cannot promise %v.", fault.Kind().Means, l.who,
		l.property)
}

// faultNames returns kinds of fault as the flag --faults lists them.
func faultNames(faults fuzz.Faults) string {
	var names []string
	for _, t := range harness.Faults() {
		if faults&faultOf(t) != 0 {
			names = append(names, t.Kind().Fault)
		}
	}
	return strings.Join(names, ",")
}

// namedFaults is the inverse of faultNames. It ignores unknown names.
func namedFaults(names string) (faults fuzz.Faults) {
	for _, t := range harness.Faults() {
		if slices.Contains(strings.Split(names, ","), t.Kind().Fault) {
			faults |= faultOf(t)
		}
	}
	return faults
}

// beyondFirst returns the kinds of fault that s has, but the run that the page opens does not. It
// returns none if their protocols differ.
func (p *Page) beyondFirst(s *harness.Schedule) fuzz.Faults {
	first, err := p.parse(p.first)
	if err != nil || first.Config.Protocol.Name() != s.Config.Protocol.Name() {
		return 0
	}
	return faultsOf(s) &^ faultsOf(first)
}

// caveats returns the limits that may explain the run's violation or blocking, of those kinds of
// fault that the user has added. A limit of another property would excuse a real bug (mutant
// caveat-excuses-another-property).
func (r *run) caveats() (list []string) {
	p, harmed := r.picture, checker.NoProperty
	switch {
	case p.Result.Violation != nil:
		harmed = p.Result.Violation.Property
	case p.Unknown == nil && len(p.InDoubt()) > 0:
		harmed = checker.NonBlocking
	}
	added := (r.beyondFirst | r.added) & faultsOf(p.Schedule)
	for _, t := range harness.Faults() {
		for _, l := range limits(t) {
			if added&faultOf(t) != 0 && l.property == harmed {
				list = append(list, "A kind of fault was added to the original run. "+l.caveat(t))
			}
		}
	}
	return list
}

// asComment returns caveats as the first comment of a Go test.
func asComment(caveats []string) string {
	if len(caveats) == 0 {
		return ""
	}
	text := strings.Join(caveats, " ") + " So a correct protocol may fail this test."
	return "// " + strings.ReplaceAll(text, ". ", ".\n// ") + "\n\n"
}
