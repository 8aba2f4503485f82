package model

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// A declared reply is part of its operation. One that is not declared may mean nothing, so it
// cannot make a violation. A pass must also hold with it, unless it only acknowledges requests.

// A reply is one that is not declared.
type reply struct {
	events.Reply
	op   int // The index in Loader.Ops, or -1 if pruning has made it untestable.
	call *Call
}

func (r reply) isPruned() bool { return r.op < 0 }

func (r reply) isNo() bool { return r.Value == "false" || r.Value == "0" }

// isValue reports whether a reply is more than a yes, a no or a blank.
func (r reply) isValue() bool {
	plain := []string{"true", "1", "", "null", `""`, `"OK"`, `"ok"`}
	return r.IsMeant || (!r.isNo() && !slices.Contains(plain, r.Value))
}

func canChange(f string) bool { return f != "write" && f != "cas" }

// noteReply applies the reply of the last operation if it is declared, and otherwise records it.
func (l *Loader) noteReply(c *Call, end *events.Event) {
	if end == nil || (l.Model.Holds != Documents && l.Model.Holds != Members) {
		return
	}
	r, o := reply{end.Reply(), len(l.Ops) - 1, c}, &l.Ops[len(l.Ops)-1]
	if in := o.Program[0]; c.Outcome == events.OK && in.Code != search.Differ &&
		l.Model.Holds == Documents && l.settled[in.Cell] == 0 {
		l.settled[in.Cell] = c.End
	}
	if r.Value == "" && c.F != "delete" { // A silent delete differs from one that found nothing.
		l.hasSilentWrite = l.hasSilentWrite || c.isQuietWrite()
		return
	}
	if c.Keyed {
		if _, unkeyed := l.split(&events.Event{Value: []byte(r.Value)}); unkeyed != nil {
			r.Value = string(unkeyed)
		}
	}
	switch {
	case r.isEcho() && l.Model.Holds == Documents && c.F != "delete":
		c.echoes = true // It says nothing, unless other writes show otherwise: see quietWrites.
	case c.F == "cas" && (string(c.Response) != "false" || (r.Kind == 0 && r.Value == "false")):
		// The answer of the comparison says as much.
	case c.Outcome != events.OK && (l.Model.Holds != Members || !r.isNo() || r.Kind != 0):
		// No response came. But the false of a set may be its answer.
	case r.Kind != 0: // Mutant history-declared-reply-ignored.
		c.SetReply(r.Reply)
		l.answers[c.F] = true
		l.observe(o, r, r.Kind)
	default:
		c.SetReply(r.Reply)
		l.Replies = append(l.Replies, r)
	}
}

// isEcho reports whether an undeclared reply only repeats an argument. Outside the column of
// values, a failed cas that returns one has found it (mutant history-found-is-echo).
func (r reply) isEcho() bool {
	old, next := CasPair(&r.call.Event)
	return r.Kind == 0 && (r.Value == string(r.call.Value) ||
		(r.MayEcho && (r.Value == string(old) || r.Value == string(next))))
}

// WithoutReply implements search.Origin.
func (s *Source) WithoutReply(o *search.Operation) search.Program {
	if s.Model.Holds != Documents || len(o.Program) < 2 || s.Call(o.ID).Reply().Value == "" {
		return o.Program
	}
	return o.Program[1:]
}

// PortableReply returns the reply of an operation in a saved test: none, if its program no longer
// tests it.
func PortableReply(h *search.History, o *search.Operation) events.Reply {
	if SourceOf(h).Model.Holds == Documents && len(o.Program) == 1 &&
		o.Program[0].Code != search.Expect {
		return events.Reply{}
	}
	return SourceOf(h).Call(o.ID).Reply()
}

// isWritten reports whether a reply is a value that some operation has written.
func (l *Loader) isWritten(r reply) bool {
	v, ok := l.Document([]byte(r.Value))
	writes := func(o search.Operation) bool {
		last := o.Program[len(o.Program)-1]
		return !last.Observes() && last.Arg == v
	}
	return ok && (l.MayBeForgotten(v) || slices.ContainsFunc(l.Ops, writes))
}

// observe adds a reply to the program of its operation.
func (l *Loader) observe(o *search.Operation, r reply, kind events.ReplyKind) {
	last := o.Program[len(o.Program)-1]
	o.Open, o.Return = false, int64(r.call.End)
	switch v, isValue := l.Document([]byte(r.Value)); {
	case kind == events.Previous && !isValue: // There is nothing to test.
	case kind == events.Previous: // A failed cas keeps its own test.
		o.Program = slices.Concat(l.relevant(search.Program{search.Expect.On(last.Cell, v)}), o.Program)
	case r.isNo(): // Mutant history-set-false-unchecked.
		o.Program = search.Program{search.Expect.On(last.Cell, last.Arg)}
	case l.Model.Holds == Members && r.call.F == "add":
		o.Program = CasProgram(last.Cell, Absent, Present)
	case l.Model.Holds == Members: // A successful remove tests its member anyway.
	case l.Assumes() && r.call.At < l.settled[last.Cell]:
		// It may have removed a value of an earlier run.
		l.early[last.Cell] = append(l.early[last.Cell], o.ID)
	default:
		o.Program = search.Program{search.Differ.On(last.Cell, search.Unset), last}
	}
}

// replyGroups lists the operations whose replies have one meaning.
var replyGroups = [][]string{{"write"}, {"delete"}, {"cas"}, {"add", "remove"}}

// repliesOf returns a copy of the undeclared replies of a group.
func (l *Loader) repliesOf(group []string) []reply {
	return slices.DeleteFunc(slices.Clone(l.Replies), func(r reply) bool {
		return !slices.Contains(group, r.call.F)
	})
}

// MayTestReplies reports whether the strongest reading may test a reply that the plain one omits.
func (l *Loader) MayTestReplies() bool {
	return len(l.early) > 0 || slices.ContainsFunc(replyGroups, func(group []string) bool {
		kind, _ := l.strongestKind(l.repliesOf(group), group[0])
		return kind != events.Ack
	})
}

// observeReplies returns the operations with their undeclared replies, and the question that this
// raises. The question is empty if all of them are acknowledgments. It runs once, at the end.
func (l *Loader) observeReplies() (ops []search.Operation, question string) {
	for _, fs := range replyGroups {
		all := l.repliesOf(fs)
		kind, example := l.strongestKind(all, fs[0])
		if kind == events.Ack {
			continue
		}
		if ops == nil {
			ops = slices.Clone(l.Ops)
		}
		isPartial := slices.ContainsFunc(all, reply.isPruned)
		if kind == events.Previous && fs[0] == "write" {
			all = append(all, l.quietWrites(example.Column)...)
			isPartial = isPartial || l.lostQuietWrite
		}
		for _, r := range slices.DeleteFunc(all, reply.isPruned) {
			if kind == events.Previous {
				r.Value = cmp.Or(r.Value, "null")
			}
			l.observe(&ops[r.op], r, kind)
		}
		question = cmp.Or(question, l.askAbout(example, kind))
		if isPartial { // Mutant history-pruned-reply-passes.
			l.PassQuestion = l.askAbout(example, kind)
		}
	}
	// Only one delete can remove the value of an earlier run, and it is tested if that value is known.
	for i, o := range l.Ops {
		if len(l.early) == 0 || len(o.Program) != 1 {
			continue
		}
		cell := o.Program[0].Cell
		at := slices.Index(l.early[cell], o.ID)
		if at > 0 || (at == 0 && l.Initial[cell] != search.Unset) {
			if ops == nil {
				ops = slices.Clone(l.Ops)
			}
			ops[i].Program = search.Program{search.Differ.On(cell, search.Unset), o.Program[0]}
			question = cmp.Or(question, "which delete removed the initial value: pass --initial")
		}
	}
	return ops, question
}

// quietWrites returns the replies of the writes that returned nothing, or their own value. Where
// other writes return the previous value, so do these, and a log may omit null (mutant
// history-quiet-write-unchecked).
func (l *Loader) quietWrites(column string) (all []reply) {
	for i, o := range l.Ops {
		c := l.Call(o.ID)
		if !c.isQuietWrite() {
			continue
		}
		r := reply{events.Reply{Value: "null", Column: column}, i, c}
		if c.echoes {
			r.Value = string(c.Value)
		}
		c.SetReply(r.Reply)
		all = append(all, r)
	}
	return all
}

func (c *Call) isQuietWrite() bool {
	return c.F == "write" && c.Outcome == events.OK && c.Reply().Value == ""
}

// strongestKind returns the most that the undeclared replies of the operation f may say, and one
// that suggests it. A yes or a no may tell what changed, and anything else may be a previous value.
// A reply that never varies is an acknowledgment, unless the log writes that value.
func (l *Loader) strongestKind(all []reply, f string) (events.ReplyKind, reply) {
	areFlags := canChange(f) && !slices.ContainsFunc(all, reply.isValue)
	kind, i := events.Changed, slices.IndexFunc(all, func(r reply) bool { return r.IsWord })
	if i < 0 && areFlags { // Without a no, true may only acknowledge.
		i = slices.IndexFunc(all, reply.isNo)
	}
	if i < 0 && (!areFlags || l.answers[f]) && l.Model.Holds == Documents {
		kind, i = events.Previous, slices.IndexFunc(all, func(r reply) bool { return r.Value != "" })
	}
	varies := l.answers[f] || slices.ContainsFunc(all, func(r reply) bool {
		return r.Value != all[0].Value || r.IsWord || r.IsMeant || r.call.Outcome != events.OK
	})
	// A constant 1 is an acknowledgment even in a log that writes 1, unless some writes lack it.
	mayBeValue := i >= 0 && (all[i].isValue() ||
		(f == "write" && all[i].Value != "null" && l.hasSilentWrite))
	if i < 0 || (!varies && (!mayBeValue || !l.isWritten(all[i]))) {
		return events.Ack, reply{}
	}
	return kind, all[i]
}

// askAbout asks whether the replies in the column of r have the given kind.
func (l *Loader) askAbout(r reply, kind events.ReplyKind) string {
	meaning, flag := "is the value that the operation found", kind.String()+"="+r.Column
	otherwise := "ack=" + r.Column
	switch {
	case kind == events.Changed:
		meaning = "tells whether the operation changed anything"
	case l.countsDeletes(r.Column): // With previous alone, each count would be a wrong value.
		meaning += " (the replies of deletes are taken for counts)"
		flag += ",changed=" + r.Column
		otherwise += ",changed=" + r.Column
	}
	return fmt.Sprintf("whether %s, as in the %s of line %d, %s: pass --field %s if so, and if "+
		"a blank means null or no, or else --field %s", events.Quoted(r.Column), r.call.F, r.call.Line,
		meaning, events.ShellWord(flag), events.ShellWord(otherwise))
}

// countsDeletes reports whether deletes answer in a column, and only with a yes or a no.
func (l *Loader) countsDeletes(column string) (counts bool) {
	for _, r := range l.Replies {
		if r.call.F != "delete" || r.Column != column || r.IsWord {
			continue
		}
		if !r.isNo() && r.Value != "1" && r.Value != "true" {
			return false
		}
		counts = true
	}
	return counts
}

// CasPair returns what a cas expects and what it writes, or nil for another operation.
func CasPair(e *events.Event) (old, next json.RawMessage) {
	pair, _ := events.Items(nil, e.Value)
	if e.F != "cas" || len(pair) != 2 {
		return nil, nil
	}
	return pair[0], pair[1]
}
