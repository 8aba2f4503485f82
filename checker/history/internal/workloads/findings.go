package workloads

import (
	"fmt"

	"paxoscommit/checker/mc"
)

// findings collects violations by kind. It keeps the first of each kind, and counts the others.
type findings struct {
	kinds []kind
	lines []Line // The lines that the sentences mention.
}

type kind struct {
	format string // Identifies the kind.
	first  string
	more   int
}

// add records a violation. The format determines its kind.
func (f *findings) add(format string, args ...any) {
	for i := range f.kinds {
		if f.kinds[i].format == format {
			f.kinds[i].more++
			return
		}
	}
	f.kinds = append(f.kinds, kind{format: format, first: fmt.Sprintf(format, args...)})
	for _, arg := range args {
		if line, ok := arg.(Line); ok {
			f.lines = append(f.lines, line)
		}
	}
}

// join merges other findings into f.
func (f *findings) join(others *findings) {
	f.kinds = append(f.kinds, others.kinds...)
	f.lines = append(f.lines, others.lines...)
}

// sentences describes the findings, or returns nil.
func (f *findings) sentences() []string {
	var all []string
	for _, k := range f.kinds {
		all = append(all, k.first)
		switch {
		case k.more == 1:
			all = append(all, "There is 1 more like it.")
		case k.more > 1:
			all = append(all, fmt.Sprintf("There are %d more like it.", k.more))
		}
	}
	return all
}

// result returns a violation if there are findings, and otherwise a pass.
func (f *findings) result() Result {
	if why := f.sentences(); why != nil {
		return Result{Verdict: mc.Violated, Why: why, Lines: f.lines}
	}
	return Result{Verdict: mc.Holds}
}

// vacuous returns the Unknown result of a history in which nothing was checked.
func vacuous(format string, args ...any) Result {
	return Result{Reason: fmt.Sprintf(format, args...), IsVacuous: true}
}

// unknown returns an Unknown result with its reason.
func unknown(format string, args ...any) Result {
	return Result{Reason: fmt.Sprintf(format, args...)}
}
