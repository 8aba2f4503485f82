package workloads

import (
	"cmp"
	"fmt"

	"paxoscommit/checker/mc"
)

// maxSeed is the largest initial value that a user can give.
const maxSeed = 1e18 - 1

// seedEvidence finds a read that may show the initial value of a counter.
type seedEvidence struct {
	firstRead reading // The first to return.
	firstAdd  int32   // The first call, or 0. A failed addition may have taken effect by mistake.
}

func (e *seedEvidence) noteRead(r reading) { e.firstRead = cmp.Or(e.firstRead, r) }

func (e *seedEvidence) noteAdd(op *Op) { e.firstAdd = min(cmp.Or(e.firstAdd, op.Call), op.Call) }

// judge returns the result of check for the given sums. If they lack the initial value, and a read
// returned before the first addition, a violation must also occur from the value of that read.
// That value may itself be a bug, so it never yields a pass.
func (e *seedEvidence) judge(s sums, check func(sums) Result) Result {
	answer := check(s)
	seed := e.firstRead.value
	isFirst := e.firstAdd == 0 || e.firstRead.returned < e.firstAdd
	isSeed := isFirst && seed != 0 && -maxSeed <= seed && seed <= maxSeed
	if answer.Verdict != mc.Violated || s.isSeeded || !isSeed {
		return answer
	}
	s.startAt(seed)
	answer = check(s)
	if answer.Verdict == mc.Violated {
		note := fmt.Sprintf("The initial value was inferred from line %d.", e.firstRead.line)
		answer.Notes = append(answer.Notes, note)
		return answer
	}
	return unknown("line %d read %d before any addition: pass --initial %[2]d if every counter "+
		`started there, or else the true initial state, such as 0 or '{"a":100,"b":0}'`,
		e.firstRead.line, seed)
}
