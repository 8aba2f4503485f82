package fuzz

import (
	"fmt"
	"slices"

	"paxoscommit/core"
	"paxoscommit/harness"
	"paxoscommit/internal/finding"
)

// delayDeadline applies if a timer aborts a transaction that had to commit, and that timer either
// has fired before, or has overtaken one with which the transaction commits.
func (d *diagnosis) delayDeadline() string {
	if d.violation.Finding.Kind != finding.NoCommit {
		return ""
	}
	steps, armed, tx := d.untilFirstAbort()
	if tx == (core.TxID{}) || steps[len(steps)-1].Action.Type != harness.Fire {
		return ""
	}
	n := len(steps) - 1
	deadline := steps[n].Action.Timer
	for _, t := range armed {
		instead := harness.Line{Action: harness.Action{Type: harness.Fire, Timer: t}}
		if !isSameTimer(&t, &deadline) && d.commits(append(steps[:n:n], instead), tx) {
			return fmt.Sprintf("The deadline in step %d has overtaken a timer that the commit needs. "+
				"Give the deadline the kind core.TimerTakeOver, or arm it after that timer.", n)
		}
	}
	if slices.ContainsFunc(steps[:n], func(l harness.Line) bool {
		return l.Action.Type == harness.Fire && isSameTimer(&l.Action.Timer, &deadline)
	}) {
		return fmt.Sprintf("The timer that aborts in step %d has fired before. If it counts its ticks "+
			"up to a deadline, raise that limit.", n)
	}
	return ""
}

func isSameTimer(a, b *core.Timer) bool {
	return a.Kind == b.Kind && a.Role == b.Role && a.Tx == b.Tx
}

// untilFirstAbort returns the steps up to the first that logs or sends an abort, the timers that
// were armed before that step, and its transaction. That is zero if there is no such step.
func (d *diagnosis) untilFirstAbort() (steps []harness.Line, armed []core.Timer, tx core.TxID) {
	harness.ReplaySteps(d.Schedule, func(step *harness.Step) {
		if !step.Taken || tx != (core.TxID{}) {
			return
		}
		steps = append(steps, harness.Line{Action: step.Action})
		for _, r := range step.Out.Records {
			if r.Type == core.RecordOutcome && r.Val == core.Aborted {
				tx = r.Tx
			}
		}
		for _, m := range slices.Concat(step.Sent, step.Out.Gated) {
			if m.Type == core.MsgAbort {
				tx = m.Tx
			}
		}
		if tx == (core.TxID{}) {
			armed = append(armed[:0], step.World.Armed()...)
		}
	})
	return steps, armed, tx
}

// commits reports whether a transaction commits after the given steps and the liveness phase.
func (d *diagnosis) commits(steps []harness.Line, tx core.TxID) (hasCommitted bool) {
	s := *d.Schedule
	s.Actions = append(slices.Clone(steps), harness.Line{Action: harness.Action{Type: harness.Settle}})
	harness.ReplaySteps(&s, func(step *harness.Step) {
		m := &step.Action.Msg
		hasCommitted = hasCommitted || (step.Taken && m.Type == core.MsgCommit && m.Tx == tx)
	})
	return hasCommitted
}
