package events

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// fields are the values of an object, by what they are about.
type fields struct {
	of   [allFields]json.RawMessage
	own  [allFields]bool       // Its name is the one in docs/histories.md.
	from [allFields]*FieldName // What it is called.
	said []saying              // About how an operation ended.
	rest []rest                // The fields that are not known.
	text []byte                // All of it, as it stands in the file.

	times [fieldDuration - fieldCall + 1]*spelling // Those of the call, the return and the duration.
	rival *spelling                                // Of a second field that could be the duration.
}

// A spelling is how a file names a time of a record.
type spelling struct {
	word string
	unit float64 // In nanoseconds, if the name tells it; else 0.
}

// spelling returns that of a call, a return or a duration.
func (of *fields) spelling(i field) *spelling { return of.times[i-fieldCall] }

// A FieldName is what a file calls a field.
type FieldName struct {
	Text string
	Used bool // It may have had a part in the verdict.

	hint         hint            // What it seems to be about if it is not known.
	bad          int             // How many operations seem to have failed, by a word or a code there.
	heard        map[string]bool // By operation and value: whether that seems to have failed.
	maybeKey     bool            // It is not known, and could be a part of the key.
	first, other string          // Then: the first value, and another one.
}

// note keeps two values of what could be a part of the key.
func (n *FieldName) note(value string) {
	if n.first == "" {
		n.first = value
	} else if n.other == "" && n.first != value {
		n.other = value
	}
}

// A name says which field it means.
type name struct {
	field field // -1 for none.
	own   bool
	is    *FieldName
	as    *spelling // nil if it is no time of a record.
	text  string    // As it stands in the file, up to the value.
}

// name reads the n-th name of an object, up to its value. Most objects have the same names in the
// same order as the one before.
func (p *parser) name(r *reader, n int, edn bool) (name, error) {
	if n == len(p.before) {
		p.before = append(p.before, name{text: "}"})
	}
	if known := p.before[n]; bytes.HasPrefix(r.text, []byte(known.text)) {
		r.text = r.text[len(known.text):]
		return known, r.skip()
	}
	from := r.text
	key, err := r.key(edn)
	if err != nil {
		return name{}, err
	}
	known, ok := p.names[string(key)]
	if !ok {
		text, quoted := Unquote(key)
		if !quoted {
			text = string(key)
		}
		known = p.named(text, edn)
		p.names[string(key)] = known
	}
	if end := len(from) - len(r.text); !edn || separates(from[end-1]) {
		known.text = string(from[:end])
		p.before[n] = known
	}
	return known, nil
}

// named returns which field a text names.
func (p *parser) named(text string, edn bool) name {
	row, first := spelled(fieldNames[:], text)
	unit := 0.0
	switch {
	case edn && (!first || row > int(fieldTime) && row < int(fieldFinal)):
		row = -1 // Jepsen's results have a :valid?, its clients a :node, and EDN has no records.
	case row < 0:
		row, unit = spelledTime(text)
	}
	known := name{field: field(row), own: first, is: &FieldName{
		Text: text, maybeKey: row < 0 && !edn && couldBeKey(text),
	}}
	if row < 0 && !edn {
		known.is.hint = hintOf(text)
	}
	p.file.Names = append(p.file.Names, known.is)
	if known.field >= fieldCall && known.field <= fieldDuration {
		known.as = &spelling{text, unit}
	}
	return known
}

// fields reads the object at the beginning of text, and returns where it ends. What stands in
// other fields does not matter, so it need not be correct.
func (p *parser) fields(of *fields, text []byte, edn bool) (end int, err error) {
	r := reader{text: text[1:], json: p.json[:0]}
	defer func() { p.json = r.json }()
	for n := 0; ; n++ {
		if err := r.skip(); err != nil || r.text[0] == '}' {
			return len(text) - len(r.text) + 1, err
		}
		name, err := p.name(&r, n, edn)
		if err != nil {
			return 0, err
		}
		var value json.RawMessage
		if edn && name.field >= 0 {
			from := len(r.json)
			err = r.value(0)
			value = r.json[from:len(r.json):len(r.json)]
		} else if value, err = r.next(); err == nil && name.field >= 0 && name.field <= fieldNew {
			if value, err = checked(value); err != nil {
				return 0, p.errorf("field %q: %v", firstWord(fieldNames[name.field]), err)
			}
			if value[0] == '"' && value[1] == '#' && errorValue.Match(value) {
				return 0, p.damaged(name, string(value))
			}
		}
		if err == nil && name.field >= 0 {
			err = p.set(of, name, value)
		} else if err == nil && !edn {
			of.rest = append(of.rest, rest{name.is, value})
		}
		if err != nil {
			return 0, err
		}
	}
}

// set notes the value of a field. The field may stand there under other names too; then the one
// with its own name counts.
func (p *parser) set(of *fields, name name, value json.RawMessage) error {
	i := name.field
	switch own := of.own[i]; {
	case i.isText() && !utf8.Valid(value): // The JSON package would make different values equal.
		return p.errorf("not UTF-8")
	case i >= fieldStatus && i <= fieldError:
		of.of[i], of.own[i] = value, name.own
		of.said = append(of.said, saying{i, name.is, value})
	case name.as != nil:
		of.setTime(name, value)
	case of.of[i] == nil || name.own && !own || i > fieldTime && !saysNo(value):
		of.of[i], of.own[i], of.from[i] = value, name.own, name.is
	case i > fieldTime || own && !name.own:
	case own:
		return p.errorf("field %q twice", firstWord(fieldNames[i]))
	default:
		return p.errorf("two fields could be the %q: rename one", firstWord(fieldNames[i]))
	}
	return nil
}

// isText reports whether the text of a field counts, and not only what it says about the end.
func (i field) isText() bool { return i >= 0 && i <= fieldOutput || i == fieldPath }

// setTime notes a time of a record. If there are both a "start" and a "start_ms", the "start"
// counts.
func (of *fields) setTime(name name, value json.RawMessage) {
	i := name.field
	switch known := !saysNo(of.of[i]); {
	case of.of[i] != nil && saysNo(value):
	case known && i == fieldDuration && of.spelling(i).isFirstByte(name.as):
	case known && i == fieldDuration && !name.as.isFirstByte(of.spelling(i)):
		of.rival = name.as
	case known && name.as.unit > 1:
	default:
		of.of[i], of.own[i], of.times[i-fieldCall] = value, name.own, name.as
		of.from[i] = name.is
	}
}

// isFirstByte reports whether other is only the time to the first byte, as in the files of JMeter.
func (s *spelling) isFirstByte(other *spelling) bool {
	return strings.EqualFold(s.word, "elapsed") && strings.EqualFold(other.word, "latency")
}

// saysNo reports whether a field might as well be missing.
func saysNo(value json.RawMessage) bool {
	return IsNull(value) || string(value) == `""` || string(value) == "false"
}

// use notes that fields may have a part in the verdict.
func (of *fields) use(all ...field) {
	for _, i := range all {
		if of.from[i] != nil {
			of.from[i].Used = true
		}
	}
}

// event reads an event.
func (p *parser) event(of *fields, f Form) error {
	if err := p.begin(f); err != nil {
		return err
	}
	t, err := p.eventType(of)
	if err != nil {
		return err
	}
	p.answers(of, t)
	e := &p.latest // The sink keeps a copy.
	if *e, err = p.head(of, t); err != nil {
		return err
	}
	if err = p.clock.event(e, of.of[fieldTime], p.held != nil); err != nil {
		return err
	}
	if p.clock.unit == 0 && p.held != nil { // Without times the order in the file counts.
		e.Time = int64(len(p.held.all))
	}
	of.use(fieldProcess, fieldType, fieldF, fieldKey, fieldValue, fieldTime, fieldResult, fieldFinal,
		fieldSeek, fieldMoved)
	e.Value, e.Marks = of.of[fieldValue], of.marks()
	if result := of.of[fieldResult]; e.Value == nil || result != nil && e.Type == OK &&
		!of.own[fieldValue] {
		e.Value = result
	}
	if p.held != nil {
		return p.held.event(e)
	}
	return p.to.Event(e)
}

// head reads the process, f and key of an event or a record.
func (p *parser) head(of *fields, t EventType) (e Event, err error) {
	e = Event{Type: t, Line: p.in.line}
	if e.Process, err = p.process(of.of[fieldProcess], t); err != nil {
		return e, err
	}
	if e.F, err = p.operation(of.of[fieldF]); err != nil {
		return e, err
	}
	e.Key, err = p.key(of.of[fieldKey])
	return e, err
}

// eventType returns the type of an event.
func (p *parser) eventType(of *fields) (EventType, error) {
	raw := of.of[fieldType]
	if _, isText := Unquote(of.of[fieldStatus]); raw == nil && isText {
		raw = of.of[fieldStatus]
	}
	if t, known := p.types[string(raw)]; known {
		return t, nil
	}
	if IsNull(raw) && !saysNo(of.of[fieldDuration]) {
		return 0, p.errorf(`missing field "start" beside %q: a "time" could also be that of the end`,
			of.spelling(fieldDuration).word)
	}
	if IsNull(raw) && p.form == FormJSON {
		return 0, p.errorf(`missing field "type": want invoke, ok, fail or info; or "start" and "end", ` +
			`if each line is a whole operation`)
	} else if IsNull(raw) {
		return 0, p.errorf("missing field %q: want invoke, ok, fail or info", "type")
	}
	text, ok := Unquote(raw)
	if !ok {
		return 0, p.errorf("field %q cannot be %s", "type", kindOf(raw))
	}
	t, _ := spelled(eventTypes[:], text)
	if t < int(Invoke) {
		return 0, p.errorf("unknown type %s: want invoke, ok, fail or info", Quoted(text))
	}
	p.types[string(raw)] = EventType(t)
	return EventType(t), nil
}

// operation returns the f of an event or a record. Transactions may have none.
func (p *parser) operation(raw json.RawMessage) (string, error) {
	known, ok := p.words[string(raw)]
	if !ok && !IsNull(raw) {
		text, ok := Unquote(raw)
		if !ok {
			return "", p.errorf("field %q cannot be %s", "f", kindOf(raw))
		}
		known = operationName(text)
		p.words[string(raw)] = known
	}
	return known, nil
}

// key returns the key of an event or a record.
func (p *parser) key(raw json.RawMessage) (string, error) {
	known, ok := p.keys[string(raw)]
	if !ok && !IsNull(raw) {
		if known, ok = KeyName(raw); !ok {
			return "", p.errorf("key must be a string or an integer")
		}
		p.keys[string(raw)] = known
	}
	return known, nil
}

// firstNamed is the process of the first client that has a name instead of a number.
const firstNamed = 1 << 30

// process returns the number of a client, or Nemesis. A name that only tells infos is that of a
// fault.
func (p *parser) process(raw json.RawMessage, t EventType) (int, error) {
	if n, err := strconv.Atoi(string(raw)); err == nil && n >= 0 && n <= math.MaxInt32 {
		return n, nil
	}
	if IsNull(raw) {
		return 0, p.errorf("missing field %q: number your clients from 0", "process")
	}
	text, named := Unquote(raw)
	if !named {
		text = string(raw)
	}
	text = strings.TrimPrefix(text, ":")
	number, err := strconv.ParseFloat(text, 64)
	client, known := p.file.Clients[text]
	switch {
	case err == nil && number == math.Trunc(number) && number >= 0 && number <= math.MaxInt32:
		return int(number), nil
	case err == nil:
		return 0, p.errorf("process %s is no integer from 0 to %d: number your clients from 0",
			Clip(text, shownText), math.MaxInt32)
	case !named:
		return 0, p.errorf("field %q cannot be %s: number your clients from 0", "process", kindOf(raw))
	case text == nemesis || !known && t == Info:
		return Nemesis, nil
	case !known:
		client = firstNamed + len(p.file.Clients)
		p.file.Clients[text] = client
	}
	return client, nil
}

// kindOf names a JSON value that is of the wrong kind.
func kindOf(raw json.RawMessage) string {
	switch raw[0] {
	case '"':
		text, _ := Unquote(raw)
		return "the text " + Quoted(text)
	case '[':
		return "an array"
	case '{':
		return "an object"
	case 't', 'f':
		return "a bool"
	default:
		return "the number " + Clip(string(raw), shownText)
	}
}
