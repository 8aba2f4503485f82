package fuzz

import (
	"slices"
	"strings"

	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/internal/rolenames"
)

// logBallotOnce applies if a leader that has not crashed logs a ballot that is not its highest, in
// a transaction with several instances. A leader that really reuses a ballot needs only one
// instance, so the minimizer would have removed the others.
func (d *diagnosis) logBallotOnce() string {
	leader, _, ok := strings.Cut(d.violation.Detail, " started ballot ")
	if !ok {
		return ""
	}
	var node core.NodeID
	hasInstances, hasCrashed := false, false
	harness.ReplaySteps(d.Schedule, func(step *harness.Step) {
		hasCrashed = hasCrashed || (node != 0 && !step.World.Up(node))
		for _, r := range step.Out.Records {
			if r.Type == core.RecordBallot && d.nameOf(r.Role) == leader {
				node = d.Config.Layout.NodeOf(r.Role)
				hasInstances = hasInstances || d.membersOf(r.Tx).Len() > 1
			}
		}
	})
	if hasCrashed || !hasInstances {
		return ""
	}
	return "A core.RecordBallot covers all instances of its transaction. If the leader logs one for " +
		"each instance, log it only when its highest ballot rises, and after a restart start every " +
		"instance above the logged ballot. Without the second change, an instance can reuse a ballot."
}

// logBallotFirst applies if a crash loses a ballot that a leader has announced. Only phase 2a must
// be unique in a ballot, so a leader whose phase 2a waits for the log may hide its phase 1a.
func (d *diagnosis) logBallotFirst() string {
	leader, _, ok := strings.Cut(d.violation.Detail, " used ballot ")
	if !ok {
		return ""
	}
	const text = "Log the ballot in a core.RecordBallot before phase 1a, and send both phases with " +
		"tx.Send, which waits for the log."
	if !d.gatesPhase2a(leader) {
		return text
	}
	return text + " If only phase 2a waits for that record by design, you can instead send phase 1a " +
		"as a custom type, declared with core.Own. Phase 2a is then still checked."
}

// gatesPhase2a reports whether a leader reaches phase 2a, and always gates it on a record of its
// ballot. A minimized run crashes right after phase 1a, even if phase 2a would be early too. So the
// run continues here without that crash.
func (d *diagnosis) gatesPhase2a(leader string) bool {
	crash := 0
	harness.ReplaySteps(d.Schedule, func(step *harness.Step) { crash = max(crash, step.Index) })
	s := *d.Schedule
	s.Actions = slices.Clone(s.Actions[:crash])
	for _, m := range d.end.InFlight() { // phase 1a goes first, or ballot 0 may decide without it
		if m.Type == core.MsgPhase1a {
			deliver := harness.Action{Type: harness.Deliver, Msg: m}
			deliver.Msg.Members = 0 // an action does not name them
			s.Actions = append(s.Actions, harness.Line{Action: deliver})
		}
	}
	s.Actions = append(s.Actions, harness.Line{Action: harness.Action{Type: harness.Settle}})

	isProposal := func(m core.Message) bool {
		return m.Type == core.MsgPhase2a && m.Bal > 0 && d.nameOf(m.From) == leader
	}
	var log []core.Record
	gated := map[core.Message]bool{}
	isEarly := false
	harness.ReplaySteps(&s, func(step *harness.Step) {
		log = append(log, step.Out.Records...)
		log = slices.DeleteFunc(log, func(r core.Record) bool {
			return r.Type != core.RecordBallot || slices.Contains(step.Gone, r)
		})
		for _, m := range step.Out.Gated {
			covers := func(r core.Record) bool {
				return r.Role == m.From && r.Tx == m.Tx && r.Bal >= m.Bal
			}
			if isProposal(m) && slices.ContainsFunc(log, covers) {
				gated[m] = true
			}
		}
		for _, m := range step.Out.Send { // it includes the gated messages that this step releases
			isEarly = isEarly || (isProposal(m) && !gated[m])
		}
	})
	return len(gated) > 0 && !isEarly
}

// nameOf returns the name that a violation has for a role.
func (d *diagnosis) nameOf(r core.Role) string {
	return rolenames.Of(d.Config.Protocol).Apply(r.String())
}
