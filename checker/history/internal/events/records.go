package events

import (
	"bytes"
	"cmp"
	"encoding/json"
	"hash/maphash"
	"math"
	"slices"
	"strings"
)

// StillRuns is the error of a process that begins an operation before its operation of an earlier
// line has ended.
func StillRuns(e *Event, line int) error {
	return Errorf(e.Line, "process %d invokes while its operation of line %d is open", e.Process,
		line)
}

// NotCalled is the error of an end without a call.
func NotCalled(e *Event) error {
	return Errorf(e.Line, "%v of process %d without an invocation", e.Type, e.Process)
}

// isRecord reports whether an object is a whole operation. If earlier ones were whole operations,
// it is one even without a time, unless it has the type of an event.
func (p *parser) isRecord(of *fields) bool {
	return p.form != FormJSON && (of.isRecord() || p.form == FormRecords && of.of[fieldType] == nil)
}

// isRecord reports whether an object alone is a whole operation, as porcupine.Operation has it, or
// the answer to one:
//
//	{"ClientId":0,"Input":{"Op":"put","Key":"x","Value":3},"Call":10,"Output":{},"Return":20}
//
// The input and the output may also stand beside the times, under the names that events have.
func (of *fields) isRecord() bool {
	word, _ := Unquote(of.of[fieldType])
	t, _ := spelled(eventTypes[:], word)
	lasted := of.of[fieldReturn] != nil || of.of[fieldDuration] != nil
	switch {
	case t == int(Invoke):
		return false
	case of.of[fieldCall] != nil:
		return of.of[fieldType] == nil || lasted || of.of[fieldInput] != nil
	default:
		return of.of[fieldType] == nil && (lasted || of.of[fieldTime] != nil && of.hasCode())
	}
}

// isEmpty reports whether no field is known.
func (of *fields) isEmpty() bool {
	return len(of.said) == 0 && !slices.ContainsFunc(of.of[:], func(v json.RawMessage) bool {
		return v != nil
	})
}

// hasCode reports whether a field tells how an operation ended, and cannot be the type of an event.
func (of *fields) hasCode() bool {
	return slices.ContainsFunc(of.said, func(s saying) bool {
		word, _ := Unquote(s.value)
		t, _ := spelled(eventTypes[:], word)
		return s.field <= fieldOK && t < int(Invoke)
	})
}

// record reads a whole operation.
func (p *parser) record(of *fields) error {
	if err := p.begin(FormRecords); err != nil {
		return err
	}
	valueOnly := of.of[fieldInput] == nil && of.of[fieldOutput] == nil && of.of[fieldResult] == nil
	if err := p.flatten(of); err != nil {
		return p.wrong(false, err)
	}
	if word, ok := Unquote(of.of[fieldType]); of.of[fieldF] == nil && ok && endingOf(word) == strange {
		of.of[fieldF], of.from[fieldF] = of.of[fieldType], of.from[fieldType]
	}
	if err := p.findKey(of); err != nil {
		return err
	}
	if of.of[fieldEtcd] != nil {
		return p.errorf("etcd's requests have revisions, which no model here has: " +
			"check them in Go, by history.FromPorcupine and etcd's own model")
	}
	if _, named := Unquote(of.of[fieldF]); !named {
		return p.unnamed()
	}
	nameless := IsNull(of.of[fieldProcess])
	if nameless {
		of.of[fieldProcess], p.file.nameless = json.RawMessage("0"), true
	}
	e, err := p.head(of, Invoke)
	if err != nil {
		return err
	}
	e.Marks = of.marks()
	r := record{
		invoke: e, end: e, until: math.MaxInt64, nameless: nameless, rest: of.couldBeKeys(),
	}
	if err := p.answer(of, e.F); err != nil {
		return err
	}
	if r.end.Type, err = p.outcome(of, e.F); err != nil {
		return err
	}
	if r.end.Type == OK {
		err = p.answered(of, e.F, valueOnly)
	}
	if err != nil {
		return err
	}
	seems := of.seemsFailed(e.F)
	r.failed, r.expires = cmp.Or(of.mayHaveFailed(e.F), seems), of.expires()
	r.told = p.file.tells(of, &r.end)
	for i := range fieldStatus {
		of.use(i)
	}
	of.use(fieldFinal, fieldSeek, fieldMoved)
	r.values(of)
	r.repeats = p.repeats(of.text)
	if p.held == nil {
		p.held = &records{}
	}
	p.file.spells(r.invoke.Value)
	p.file.spells(r.end.Value)
	err = p.span(&r, of)
	p.held.all = append(p.held.all, r)
	return err
}

// repeats returns the line on which an operation has stood before, or 0.
func (p *parser) repeats(text []byte) int {
	hash := maphash.Bytes(p.seed, text)
	line := p.lines[hash]
	if line == 0 {
		p.lines[hash] = p.in.line
	}
	return line
}

// values reads what an operation asked and was answered.
func (r *record) values(of *fields) {
	switch r.invoke.F {
	case "read", "dequeue", "drain", "generate": // They ask no value, though Go writes "" there.
		r.end.Value = bytes.Clone(of.of[fieldResult])
	case "contains", "propose", "decide", "txn", "echo", "send", "poll":
		r.end.Value = bytes.Clone(of.of[fieldResult])
		fallthrough
	default:
		r.invoke.Value = bytes.Clone(of.of[fieldValue])
	}
	for _, x := range of.rest { // A transfer may have its parts beside each other, as in a table.
		if r.invoke.F == "transfer" && r.invoke.Value == nil && strings.EqualFold(x.is.Text, "amount") {
			x.is.Used = true
			r.invoke.Value = Marshal(map[string]json.RawMessage{
				"from": of.of[fieldOld], "to": of.of[fieldNew], "amount": x.value,
			})
		}
	}
	if old, next := of.of[fieldOld], of.of[fieldNew]; r.invoke.F == "cas" && old != nil {
		if next == nil {
			next = r.invoke.Value
		}
		r.invoke.Value = Listed(old, next)
	}
}

// unnamed is the error of an operation without a name. Go writes numbers for constants.
func (p *parser) unnamed() error {
	if p.table != nil {
		return p.errorf("this row has no operation: want a word such as write or read")
	}
	return p.errorf(`operation without a name: want "op":"write" or the like; or check the ` +
		`[]porcupine.Operation in Go, with history.FromPorcupine`)
}

// findKey uses the path of a request as its key, if it has no other key. If there is no path
// either, it is an error if a field seems to tell keys apart.
func (p *parser) findKey(of *fields) error {
	if path := of.of[fieldPath]; of.of[fieldKey] == nil && path != nil {
		key, err := p.pathKey(of, Unquoted(path))
		if err != nil {
			return err
		}
		of.of[fieldKey], of.from[fieldKey] = Marshal(key), of.from[fieldPath]
	}
	for _, x := range of.rest {
		if x.is.maybeKey {
			x.is.note(string(x.value))
		}
	}
	if of.of[fieldKey] != nil {
		return nil
	}
	for _, name := range p.file.Names {
		if err := p.apart(name); err != nil {
			return err
		}
	}
	return nil
}

// answered returns an error if the file does not tell the answer of an operation that took effect.
// For example, if an echo has only a value, that is what it asked.
func (p *parser) answered(of *fields, f string, valueOnly bool) error {
	switch {
	case valueOnly && (f == "echo" || f == "propose" && p.table != nil):
		return p.errorf("missing field %q: what this %s was answered", "result", f)
	case f == "generate" && IsNull(of.of[fieldResult]) &&
		(p.table != nil || of.of[fieldResult] == nil):
		return p.errorf("this generate has no id")
	default:
		return nil
	}
}

// flatten moves the fields of the input and the output of a record up into the record.
func (p *parser) flatten(of *fields) error {
	if of.of[fieldInput] == nil && of.of[fieldResult] == nil {
		of.of[fieldResult], of.from[fieldResult] = of.of[fieldValue], of.from[fieldValue]
	}
	for _, side := range [...]field{fieldInput, fieldOutput} {
		object := of.of[side]
		if side == fieldInput && len(object) > 0 && object[0] == '[' && of.of[fieldValue] == nil {
			of.of[fieldValue], of.from[fieldValue] = object, of.from[side]
		}
		if len(object) == 0 || object[0] != '{' {
			continue
		}
		var inner fields
		if _, err := p.fields(&inner, append(bytes.Clone(object), '\n'), false); err != nil {
			return err
		}
		if side == fieldInput && inner.of[fieldF] == nil {
			inner.of[fieldF] = inner.of[fieldType]
		} else if side == fieldOutput {
			inner.of[fieldResult], inner.of[fieldValue] = inner.of[fieldValue], nil
		}
		clear(inner.of[fieldCall : fieldDuration+1]) // A server measures less than its client.
		for i, value := range inner.of {
			if value != nil {
				of.of[i], of.from[i] = value, inner.from[i]
			}
		}
		of.said, of.rest = append(of.said, inner.said...), append(of.rest, inner.rest...)
	}
	return nil
}

// asksNothing reports whether an operation has no value but its answer.
func asksNothing(f string) bool {
	return f == "read" || f == "dequeue" || f == "drain" || f == "generate"
}

// answer reads an output that is no object, or a result beside what was seen. If there is also a
// value, the output may say how the operation ended, such as OK.
func (p *parser) answer(of *fields, f string) error {
	output, value, from := of.of[fieldOutput], of.of[fieldResult], of.from[fieldOutput]
	if result := of.from[fieldResult]; output == nil && of.of[fieldInput] == nil && asksNothing(f) &&
		result != of.from[fieldValue] && !IsZero(of.of[fieldValue]) {
		output, value, from = value, of.of[fieldValue], result
		of.of[fieldResult], of.from[fieldResult] = value, of.from[fieldValue]
	}
	if output == nil || output[0] == '{' {
		return nil
	}
	said := saying{fieldStatus, from, output}
	isWord := said.ending(f) != strange
	switch f {
	case "cas", "contains", "propose", "decide", "txn", "echo", "send", "poll":
		of.of[fieldResult], of.from[fieldResult] = output, said.name
		return nil
	case "read", "dequeue", "drain", "generate":
		isText := output[0] == '"'
		if value == nil || IsZero(value) && (!isWord || !isText) { // Go and Java write 0 or "" in a call.
			of.of[fieldResult], of.from[fieldResult] = output, said.name
			return nil
		}
		if !isWord && !SameJSON(value, output) {
			return p.errorf("fields %q and %q could both be what the %s saw: leave out one",
				of.from[fieldValue].Text, said.name.Text, f)
		}
	}
	if isWord {
		of.said = append(of.said, said)
	}
	return nil
}

// IsZero reports whether a value is what a struct has where nothing was put in.
func IsZero(value json.RawMessage) bool { return saysNo(value) || string(value) == "0" }

// A record is a whole operation.
type record struct {
	invoke, end Event
	call, until int64
	nameless    bool // It does not tell its client.
	rest        []rest
	told        bool       // A field says how it ended.
	failed      *FieldName // The field that seems to tell that it took no effect.
	expires     *FieldName // The field that seems to tell that its value expires.
	repeats     int        // The line that has the very same operation; 0 for none.
	known       known      // What the file tells about its time.
	at, took    int64      // The moment that it tells, and how long the operation took.
}

// noEnd marks an event without a return, such as a fault.
const noEnd = -1

// records are operations whose events are in order only when they are sorted.
type records struct {
	all      []record
	running  map[int]int // By process: where in all its open operation is, if the file has events.
	answers  *Event      // The first event, if it is an answer without a call. Then all are.
	nameless bool        // They do not tell their clients.
	short    bool        // Operations ran for the shortest possible time, not for the longest.
	slack    int64       // How much later they may have ended than their duration tells.
}

// event takes an event of a file that is not in the order of time.
func (r *records) event(e *Event) error {
	this := *e
	this.Value = bytes.Clone(e.Value)
	i, running := r.running[e.Process]
	if r.answers != nil && e.Process != Nemesis {
		return r.answer(this)
	}
	switch {
	case e.Process == Nemesis, !running && e.F == "open":
		r.all = append(r.all, record{invoke: this, call: e.Time, until: noEnd})
	case e.Type == Invoke && running:
		return StillRuns(e, r.all[i].invoke.Line)
	case e.Type == Invoke:
		r.running[e.Process] = len(r.all)
		r.all = append(r.all, record{invoke: this, end: this, call: e.Time, until: math.MaxInt64})
	case !running && e.Type == Info:
		r.all = append(r.all, record{invoke: this, call: e.Time, until: noEnd})
	case !running:
		return NotCalled(e)
	case e.Time < r.all[i].call:
		return endsEarly(e, &r.all[i].invoke)
	default:
		delete(r.running, e.Process)
		if r.all[i].end = this; e.Type != Info { // Else it stays open.
			r.all[i].until = e.Time
		}
	}
	return nil
}

// give gives the events of all records in the order of their times. At equal times calls come
// before returns, because equal times mean concurrent.
func (r *records) give(f *File, to Sink) error {
	f.later = map[int]int{}
	again := f.cut != nil || f.slack > 0 || f.text != "" && f.plain
	for i := range r.all {
		this := &r.all[i]
		f.known = max(f.known, this.known)
		again = again || this.rest != nil || this.failed != nil || this.expires != nil ||
			this.repeats > 0 || f.untold(this) != nil
	}
	if f.other == nil && (again || f.known != allKnown) {
		f.other = slices.Clone(r.all)
	}
	r.place(f, r.short)
	slices.SortStableFunc(r.all, func(a, b record) int { return cmp.Compare(a.call, b.call) })
	r.widen()
	highest := 0
	for i := range r.all {
		highest = max(highest, r.all[i].invoke.Process)
	}
	type process struct {
		number int
		until  int64
	}
	latest := map[int]process{} // A client that asks while it waits is more than one process.
	var calls, returns []*Event
	for i := range r.all {
		this := &r.all[i]
		this.invoke.Time, this.end.Time = this.call, this.until
		calls = append(calls, &this.invoke)
		if this.until == noEnd {
			continue
		}
		client := this.invoke.Process
		now, known := latest[client]
		if !known {
			now.number = client
		} else if now.until >= this.call {
			highest++
			now.number, f.later[highest] = highest, client
		}
		latest[client] = process{now.number, this.until}
		this.invoke.Process, this.end.Process = now.number, now.number
		if this.until < math.MaxInt64 {
			returns = append(returns, &this.end)
		}
	}
	all := append(calls, returns...)
	slices.SortStableFunc(all, func(a, b *Event) int { return cmp.Compare(a.Time, b.Time) })
	for _, e := range all {
		if err := to.Event(e); err != nil {
			return err
		}
	}
	return nil
}
