package events

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"strconv"
	"strings"

	"paxoscommit/internal/textfile"
)

// A Form is a kind of file. It tells what the same value means to the program that wrote it.
type Form uint8

const (
	// FormJSON has an event in each JSON object. A read of null saw nothing.
	FormJSON Form = iota + 1
	// FormJepsen is EDN, or the text that Jepsen prints. In registers a read of nil is one whose
	// answer is not known. In transactions it saw nothing.
	FormJepsen
	// FormRecords has an operation in each JSON object, with its call and its return.
	FormRecords
	// FormSessions has transactions by session, and no times. Here each gets a process of its own, and
	// all run at once. So real time tells nothing, and serializable is the most that can be shown.
	FormSessions
)

// A File says what a file has besides its events. It is complete when all events were read.
type File struct {
	Form    Form
	Clients map[string]int // By name: the processes of clients that have no numbers.
	Names   []*FieldName   // In the order in which they were met.

	Windows int // A line of a table that is Windows-1252 and not UTF-8, or 0.

	// later has the processes that were made up because a client goes on while its operation may
	// still run. For each it gives the process of the client itself.
	later map[int]int

	nameless bool                  // Some operations do not tell their client.
	slack    int64                 // How much later than they tell operations may have ended.
	told     map[string]*FieldName // By operation: a field that says of some that they took effect.
	text     string                // A value that could be written in a plainer way, such as "7".
	short    string                // The same value in that way, such as 7.
	plain    bool                  // Some values are written in the plainer way.
	cut      *name                 // That of the last cell of a table, if it may be cut off.
	widest   bool                  // Operations ran as long as is possible.
	known    known                 // What the file tells about the times of its operations.
	other    []record              // All operations, if they may have to be judged again.
}

// First returns the process that a client had before it went on while an operation may still run.
// It still holds its locks.
func (f *File) First(process int) int {
	if f == nil {
		return process
	}
	if client, later := f.later[process]; later {
		return client
	}
	return process
}

// Client returns the name of the client that a process stands for. In most files that is a number.
func (f *File) Client(process int) string {
	process = f.First(process)
	for name, number := range f.Clients {
		if number == process {
			return name
		}
	}
	return strconv.Itoa(process)
}

// shownNames is how many fields Fields names at most.
const shownNames = 20

// Fields says which fields of a file were used and which were not. One of the others may have been
// about the key or the outcome of an operation. In the files of Jepsen each field has one meaning,
// so there Fields says nothing.
func (f *File) Fields() []string {
	var used, other, doubts []string
	for _, name := range f.Names {
		if name.other != "" {
			doubts = append(doubts, fmt.Sprintf("If %q tells keys apart, this verdict may be wrong: "+
				"join it with the key.", Clip(name.Text, ShortText)))
		}
		if text := Clip(name.Text, ShortText); name.Used {
			used = append(used, text)
		} else if text != "" { // Tables of Python begin with a column without a name.
			other = append(other, text)
		}
	}
	list := func(names []string) string {
		if more := len(names) - shownNames; more > 0 {
			names = append(names[:shownNames:shownNames], fmt.Sprintf("and %d more", more))
		}
		return strings.Join(names, ", ") + "."
	}
	switch {
	case f.Form != FormRecords && f.Form != FormJSON, f.Form == FormJSON && other == nil:
		return nil
	case other == nil:
		return []string{"Read: " + list(used)}
	default:
		return append([]string{"Read: " + list(used) + " Not used: " + list(other)}, doubts...)
	}
}

// A Sink takes the events of a file.
type Sink interface {
	// Begin is called once, before the first event.
	Begin(*File)
	Event(*Event) error
}

// Scan gives each event to a sink, in the order of the file or of their times. The Value of an
// event is good until the sink returns.
func Scan(r io.Reader, to Sink, byTime bool) error {
	text, err := textfile.Decoded(r)
	if err != nil {
		return Errorf(0, "%v", err)
	}
	p := parser{
		in: window{in: text, line: 1}, to: to, file: &File{Clients: map[string]int{}},
		names: map[string]name{}, types: map[string]EventType{},
		words: map[string]string{}, keys: map[string]string{},
		seed: maphash.MakeSeed(), lines: map[uint64]int{},
	}
	if byTime {
		p.held = &records{running: map[int]int{}}
	}
	for {
		if mark := []byte("\ufeff"); bytes.HasPrefix(p.in.rest(), mark) { // Of a joined file.
			p.in.skip(len(mark))
			continue
		}
		if p.begins() {
			continue
		}
		text := p.in.rest()
		used := 0
		if p.table == nil { // In a table each comma counts.
			used = Blank(text, 0)
		}
		if len(text) == 0 && !p.in.more() {
			return p.end()
		} else if len(text) > 0 && used == 0 {
			used, err = p.read(text)
		}
		if errors.Is(err, errCut) {
			if p.in.more() {
				err = nil
				continue
			}
			err = cmp.Or(p.in.failed(), p.errorf("%v", err))
		}
		if err != nil {
			return err
		}
		p.in.skip(used)
	}
}

// A parser reads the events of a file, value after value.
type parser struct {
	in   window
	to   Sink
	file *File
	form Form      // Of the first event.
	open []bracket // Those around the events at hand.
	log  bool      // The events stand in a log, with other lines.
	text bool      // Each event is a line of text.
	maps bool      // There were maps that are no events.

	json   []byte               // For reuse by reader.
	of     fields               // The fields of the object at hand.
	latest Event                // The event of the object at hand.
	names  map[string]name      // By how it is written: which field a name means.
	before []name               // Those in the object before.
	words  map[string]string    // By how it is written: the f of events.
	keys   map[string]string    // By how it is written: the key of events.
	types  map[string]EventType // By how it is written: the type of events.
	clock  clock

	seed     maphash.Seed
	lines    map[uint64]int // By the hash of a whole operation: where it stood first.
	called   bool           // There was an event of a client.
	held     *records       // Operations that can be given only when all were read; else nil.
	sessions sessions
	table    *table // If the file is one.
	begun    bool   // It is known whether the file is a table.
}

// A bracket around events has no meaning, but it must have an end.
type bracket struct {
	bracket byte
	line    int
}

// WantEvents says what a history has.
const WantEvents = `want one event a line, ` +
	`such as {"process":0,"type":"invoke","f":"read","value":null,"time":10}`

func (p *parser) errorf(format string, args ...any) error {
	return Errorf(p.in.line, format, args...)
}

// end is called when all was read.
func (p *parser) end() error {
	switch {
	case p.in.failed() != nil:
		return p.in.failed()
	case len(p.open) > 0:
		return Errorf(p.open[0].line, "this %q has no end: was the file cut off?", p.open[0].bracket)
	case p.form == 0 && p.maps:
		return Errorf(1, "maps without events: Jepsen's results.edn says what was found, "+
			"and history.edn beside it has the events")
	case p.form == 0:
		return Errorf(max(p.in.line-1, 1), "empty history: %s", WantEvents)
	case p.form == FormSessions:
		p.held = p.sessions.records()
	}
	if p.held == nil {
		return nil
	}
	p.file.slack = p.clock.slack()
	return p.held.give(p.file, p.to)
}

// read reads the value with which text begins, and returns its length. The error is errCut if the
// value goes on after text.
func (p *parser) read(text []byte) (used int, err error) {
	if p.table != nil {
		return p.tableRow(text)
	}
	c, line := text[0], lineEnd(text, 0)
	if p.log || p.text {
		c = 0 // Only its lines count.
	}
	switch {
	case c == '{':
		return p.object(text)
	case c == '[' || c == '(':
		if len(p.open) > maxDepth {
			return 0, p.errorf("nested too deeply")
		}
		p.open = append(p.open, bracket{c, p.in.line})
		return 1, nil
	case c == ']' || c == ')':
		if len(p.open) == 0 {
			return 0, p.errorf("unexpected %q", c)
		}
		p.open = p.open[:len(p.open)-1]
		return 1, nil
	case c == '#' && bytes.HasPrefix(text, []byte("#_")): // The next value is left out.
		r := reader{text: text[2:]}
		if err = r.skip(); err == nil {
			_, err = r.next()
		}
		return len(text) - len(r.text), p.wrong(true, err)
	case line == len(text):
		return 0, errCut
	case c == '#': // A tag of an event, or a comment.
		tag := wordEnd(text, 1)
		if at := Blank(text[:line], tag); text[1] != ' ' && at < line && isOpen(text[at]) {
			return tag, nil
		}
		return line, nil
	case c == ';' || c == '/' || c == '`': // The last one is around a block of code in a report.
		return line, nil
	default:
		return line, p.line(bytes.TrimSpace(text[:line]))
	}
}

func isOpen(c byte) bool { return c == '{' || c == '[' || c == '(' }

// wrong is the error of a text that is not in the form that it seems to have.
func (p *parser) wrong(edn bool, err error) error {
	var said *InputError
	switch {
	case err == nil || errors.Is(err, errCut) || errors.As(err, &said):
		return err
	case edn:
		return p.errorf("not EDN: %v", err)
	default:
		return p.errorf("not JSON: %v", err)
	}
}

// object reads an event or a record.
func (p *parser) object(text []byte) (end int, err error) {
	p.of = fields{said: p.of.said[:0], rest: p.of.rest[:0]}
	edn := p.form == FormJepsen || p.form == 0 && beginsEDN(text)
	if end, err = p.fields(&p.of, text, edn); err != nil {
		return 0, p.wrong(edn, err)
	}
	p.of.text = text[:end]
	if !edn && p.form != FormJSON && p.of.of[fieldSpans] != nil {
		if all := spans(text[:end]); all != nil {
			return end, p.spans(all)
		}
	}
	switch {
	case edn && p.of.own == [allFields]bool{}:
		p.maps = true
		return end, nil
	case edn:
		return end, p.event(&p.of, FormJepsen)
	case p.form == 0 && p.of.isEmpty():
		return 0, p.errorf("no field of this object is that of an operation: %s", WantEvents)
	case p.isRecord(&p.of):
		return end, p.record(&p.of)
	default:
		return end, p.event(&p.of, FormJSON)
	}
}

// spans reads the spans of a trace.
func (p *parser) spans(all []json.RawMessage) error {
	for _, name := range p.file.Names {
		if strings.EqualFold(name.Text, "name") { // That of the span, and no part of a key.
			name.maybeKey, name.other = false, ""
		}
	}
	for _, span := range all {
		if _, err := p.object(append(span, '\n')); err != nil {
			return err
		}
	}
	return nil
}

// begin notes the form of the file with its first event, which all others must have.
func (p *parser) begin(f Form) error {
	if p.form == 0 {
		p.form, p.file.Form = f, f
		p.to.Begin(p.file)
	}
	if p.form != f {
		return p.errorf("not in the form of the events before: want one form in a file")
	}
	return nil
}
