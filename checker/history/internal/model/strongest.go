package model

import (
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
)

// The meanings of a register read that returns nil.
const (
	NilAbsent  = "absent"  // The register was empty. The default, except in Jepsen's files.
	NilUnknown = "unknown" // The result is not known, as in Knossos.
)

// NilQuestion is what a verdict may depend on if a read returned nil.
const NilQuestion = "whether a nil read found the register empty or has an unknown result: " +
	"pass --nil absent or --nil unknown"

// IgnoresNil reports whether a nil read of a register or a counter has an unknown result.
func (s *Source) IgnoresNil() bool {
	return s.Options.Nil == NilUnknown || s.Options.Nil == "" && s.Form == reader.FormJepsen
}

// EmptyMayBeMissing reports whether "" may stand for a missing key, as it does in a Go struct.
func (s *Source) EmptyMayBeMissing() bool { return s.SawDelete && s.SawEmpty && !s.SawNull }

// prepareStrongest adds the constraints that only a model can doubt: undeclared replies and nil
// reads. If the registers started as "", a delete restores that value. It must run before
// NewHistory drops unobserved operations.
func (l *Loader) prepareStrongest() {
	if l.NilReads == nil && l.Replies == nil && len(l.early) == 0 && !l.EmptyMayBeMissing() {
		return
	}
	l.InferInitial(l.Ops)
	ops, question := l.observeReplies()
	if l.EmptyMayBeMissing() && slices.Contains(l.Initial, search.EmptyText) {
		l.Ops, ops = withEmptyForMissing(l.Ops), withEmptyForMissing(ops)
		for cell, v := range l.Initial {
			if v == search.Unset {
				l.Initial[cell] = search.EmptyText
			}
		}
	}
	var questions []string
	l.triesReplies = question != ""
	if l.triesReplies {
		questions = append(questions, question)
	} else {
		ops = l.Ops
	}
	if l.NilReads != nil {
		questions = append(questions, NilQuestion)
	}
	if questions != nil {
		l.Strongest = search.NewHistory(l.Initial, slices.Concat(ops, l.NilReads))
		l.Strongest.From = &l.Source
		l.StrongQuestion = strings.Join(questions, "; and on ")
	}
}

// withEmptyForMissing returns operations that write and expect "" in place of null.
func withEmptyForMissing(ops []search.Operation) []search.Operation {
	ops = slices.Clone(ops)
	for i := range ops {
		ops[i].Program = slices.Clone(ops[i].Program)
		for j, in := range ops[i].Program {
			if in.Arg == search.Unset {
				ops[i].Program[j].Arg = search.EmptyText
			}
		}
	}
	return ops
}
