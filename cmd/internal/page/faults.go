package page

import (
	"fmt"
	"strings"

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

// caveat says what a protocol cannot promise with a kind of fault. It returns "" for the faults
// that every commit protocol must handle.
func caveat(fault harness.ActionType) string {
	limit := [harness.NumActionTypes]string{
		harness.Drop:      "a protocol that does not retransmit cannot promise NonBlocking",
		harness.Duplicate: "a protocol that is not idempotent cannot promise Consistency",
		harness.Crash:     "a protocol without a log cannot promise Durability",
		harness.Die: "a protocol that needs this node cannot promise NonBlocking, as two-phase " +
			"commit needs its coordinator",
		harness.Cut: "no protocol can promise that both sides decide, and one that trusts its " +
			"timeouts cannot promise Consistency",
		harness.CrashLose: "a protocol that trusts its log cannot promise Durability",
		harness.Switch:    "a protocol that needs fencing cannot promise Consistency",
		harness.GoBack:    "a protocol that trusts its databases cannot promise Durability",
		harness.Replace:   "a protocol that trusts its log cannot promise Durability",
	}[fault]
	if limit == "" {
		return ""
	}
	k := fault.Kind()
	return fmt.Sprintf("The original run has no %s. If %s, then %s.", k.Fault, k.Means, limit)
}

// caveats returns a caveat for each kind of fault that s has, but the original run does not.
func caveats(original, s *harness.Schedule) (list []string) {
	added := faultsOf(s) &^ faultsOf(original)
	for _, t := range harness.Faults() {
		if text := caveat(t); added&faultOf(t) != 0 && text != "" {
			list = append(list, text)
		}
	}
	return list
}

// caveats compares a run with the one that the page opens, if they have the same protocol.
func (p *Page) caveats(s *harness.Schedule) []string {
	first, err := p.parse(p.first)
	if err != nil || first.Config.Protocol.Name() != s.Config.Protocol.Name() {
		return nil
	}
	return caveats(first, s)
}

// asComment returns caveats as the first comment of a Go test.
func asComment(caveats []string) string {
	if len(caveats) == 0 {
		return ""
	}
	text := strings.Join(caveats, " ") + " So a correct protocol may fail this test."
	return "// " + strings.ReplaceAll(text, ". ", ".\n// ") + "\n\n"
}
