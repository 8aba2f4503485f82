package harness

import (
	"paxoscommit/checker"
	"paxoscommit/checker/history"
	"paxoscommit/core"
)

// holdsWithOutcomes reports whether the history is linearizable if exactly those unanswered
// transfers take effect that have committed. That is one of the cases that the full search tries,
// so it can only prove Holds. Many unanswered transfers have too many subsets for that search.
func (j *Judge) holdsWithOutcomes(e *End) bool {
	var ops []history.BankOp
	for _, op := range j.bank {
		if op.Open && e.Monitor.Outcome(op.Process) != core.Committed {
			continue
		}
		if op.Open {
			op.Open = false
			op.Return = int64(e.Step)
		}
		ops = append(ops, op)
	}
	h, err := history.Bank(j.opening, ops)
	if err != nil {
		return false
	}
	r, err := h.Check(e.Budget)
	return err == nil && r.Verdict == checker.Holds
}
