package models

import (
	"cmp"
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// coverage is the evidence that a pass is not vacuous. Its positions are those of events, or 0.
// It ignores keys, because whether a short test reads a key that it wrote is a matter of chance.
type coverage struct {
	saw        bool // Some response depends on the state.
	firstWrite int  // The first invocation of a write. Even a failed one can be checked.
	lastRead   int  // The last invocation of a read.
	lastResult int  // The last response that shows the state.

	proposed map[string]bool // The keys of write-once that have had a proposal.
}

// noteCoverage records an operation.
func (l *Loader) noteCoverage(c *Call, program search.Program) {
	isRead := observes(c.F) || c.F == "contains"
	if isRead {
		l.lastRead = max(l.lastRead, c.At)
	} else if op := (search.Operation{Program: program}); !op.IsRead() {
		l.firstWrite = min(cmp.Or(l.firstWrite, c.At), c.At)
	}
	isEcho := l.Model == ModelWriteOnce && !isRead && !l.proposed[c.Key]
	if isEcho { // The first proposal of a key returns itself, which shows nothing.
		l.proposed[c.Key] = true
	}
	if c.Outcome != events.OK {
		return
	}
	shows := slices.ContainsFunc(program, func(in search.Instruction) bool { return in.Observes() })
	l.saw = l.saw || shows || c.F == "dequeue" || c.F == "transfer" || (isRead && l.Model == ModelSet)
	isIgnored := l.Model == ModelRegister && l.options.Nil == nilUnknown && !shows
	if (isRead && !isIgnored) || (shows && !isEcho) {
		l.lastResult = max(l.lastResult, c.End)
	}
}

// lostItsReads reports whether the test tried to read what it wrote, and never got a result.
// Mutant history-early-read-suffices is content with a read before the first write.
func (c *coverage) lostItsReads() bool {
	return (!c.saw && c.lastRead > 0) || (c.lastResult < c.firstWrite && c.firstWrite < c.lastRead)
}
