package register

import (
	"slices"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/model"
	"paxoscommit/checker/history/internal/search"
)

// noteFailedWrite records the value of a write or a cas that had no effect. A read of it is a
// violation.
func noteFailedWrite(l *model.Loader, c *model.Call, program search.Program) {
	if len(program) == 0 || !l.DoubtsUnwritten() {
		return
	}
	if last := program[len(program)-1]; last.Code == search.Differ {
		_, next := model.CasPair(&c.Event)
		if v, ok := l.Document(next); ok {
			l.NoteForgotten(v)
		}
	} else if c.Outcome == events.Fail && !last.Observes() {
		l.NoteForgotten(last.Arg)
	}
}

func findUnwrittenInRegisters(l *model.Loader, h *search.History) {
	if !l.DoubtsUnwritten() {
		return
	}
	written, appended := map[int64]bool{search.Unset: true}, map[int32]bool{}
	writesKind := map[byte]bool{}
	for _, o := range h.Ops {
		if in := o.Program[len(o.Program)-1]; !in.Observes() {
			written[in.Arg] = true
			writesKind[l.PlainKind(in.Arg)] = true
			if in.Code == search.Attach {
				appended[in.Cell] = true
			}
		}
	}
	l.Unwritten.Values = map[int64]bool{}
	for _, o := range h.Ops {
		in := o.Program[0]
		if in.Code != search.Expect || written[in.Arg] || appended[in.Cell] ||
			l.MayBeForgotten(in.Arg) {
			continue
		}
		l.Unwritten.Values[in.Arg] = true
		c, kind := l.Call(o.ID), l.PlainKind(in.Arg)
		if c.Reply().MayFail || kind == 0 || !writesKind[kind] || in.Arg == h.Initial[in.Cell] {
			askAbout(l, c, l.Text(in.Arg))
		}
	}
}

// askAbout asks about an unwritten value that a call has observed, in its result or in its reply.
func askAbout(l *model.Loader, c *model.Call, value string) {
	if l.Unwritten.Question != "" {
		return
	}
	asNull, _ := l.File.ResultFlags(events.Clip(value, events.ShortText))
	otherwise := "--initial with the initial value"
	r := c.Reply()
	if r.Kind == events.Previous && r.Value == value {
		r.Value = events.Clip(value, events.ShortText)
		asNull = l.File.ReplyFlag(r, "null")
	}
	if r.MayFail {
		otherwise = l.File.ReplyFlag(r, "OUTCOME") + " if it is an outcome such as fail or timeout, or " +
			otherwise
	}
	l.AskAbout(c.Line, value, asNull, otherwise)
}

// withoutUnwritten returns a history of registers without the tests of unwritten values. An initial
// value, a zero value or -1 becomes a missing key instead, so a test that the key exists goes too.
// A write whose previous value may be an error becomes indeterminate.
func withoutUnwritten(s *model.Source, h *search.History) *search.History {
	isMissing, initial := map[int64]bool{}, slices.Clone(h.Initial)
	missing := int64(search.Unset)
	if s.EmptyMayBeMissing() && slices.Contains(initial, search.EmptyText) { // See prepareStrongest.
		missing = search.EmptyText
	}
	for v := range s.Unwritten.Values {
		_, isAlsoQuoted := s.ValueOf[`"`+s.Text(v)+`"`]
		isMissing[v] = !isAlsoQuoted && slices.Contains([]string{"0", "-1", `""`, "false"}, s.Text(v))
	}
	for cell, v := range h.Initial {
		if s.Unwritten.Values[v] {
			isMissing[v] = true
			initial[cell] = missing
		}
	}
	ops := slices.Clone(h.Ops)
	for i, o := range ops {
		switch in := o.Program[0]; {
		case in.Code == search.Expect && s.Unwritten.Values[in.Arg] && s.Call(o.ID).Reply().MayFail:
			ops[i].Program, ops[i].Open, ops[i].Return = o.Program[1:], true, 0
		case in.Code == search.Expect && isMissing[in.Arg]:
			ops[i].Program = slices.Clone(o.Program)
			ops[i].Program[0].Arg = missing
		case in.Observes() && s.Unwritten.Values[in.Arg],
			in.Code == search.Differ && in.Arg == search.Unset:
			ops[i].Program = o.Program[1:]
		}
	}
	weak := h.With(ops) // It drops the operations that have become empty.
	weak.Initial = initial
	return weak
}
