package model

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/oplog"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
	"paxoscommit/checker/history/internal/usermodel"
)

// A Source is the origin of a history: its operations as they appear in the file, and the names of
// its cells and values.
type Source struct {
	Model      *Spec
	Form       reader.Form
	File       *reader.File
	Options    Config
	IsRecorded bool // The events come from a TxnRecorder, so there is no file.
	ByTime     bool // The events were sorted.
	Detected   bool // The model was inferred from the operations.
	initialState
	coverage
	TimeOrder timeOrder

	// The same history with its undeclared replies and its nil reads, or nil. See strongest.go.
	Strongest      *search.History
	StrongQuestion string
	triesReplies   bool // strongest has some replies.

	Unwritten unwritten // What the weakest reading omits.

	KeyUse keyUse // The evidence for [key value] under the other models.

	SawDelete, SawEmpty, SawNull bool // There was a delete, a read of "", a read of null.

	NilViolates bool // With its nil reads, a pruned part of the history is not linearizable.

	PassQuestion, PassRemark string // What a pass depends on, and what it does not show.

	Faults []*Call              // Events of the nemesis.
	Calls  []*Call              // In invocation order, without the pruned ones.
	Counts [events.Info + 1]int // The number of events of each type.
	Pruned int                  // The number of pruned operations.
	Notes  any                  // The model's own data. See NotesOf.
	names
}

// names interns the names of cells and the values.
type names struct {
	Cells   []string // By cell.
	CellOf  map[string]int32
	Scope   string             // The current key, if the model itself has no keys.
	Scopes  map[string][]int32 // By scope: its cells.
	Words   map[int64]string   // The JSON of each non-integer value.
	ValueOf map[string]int64
	named   int64 // The number of non-integer values.
}

// A Call is an operation in a file.
type Call struct {
	events.Event                  // The invocation, with the reply if that is checked.
	ID           int              // Its index among all invocations, from 0.
	At           int              // The position of the invocation among all events, from 1.
	End          int              // The position of its completion, if it has one.
	Outcome      events.EventType // The type of its completion, or 0.
	Response     json.RawMessage  // The result of a successful operation.
	Ended        events.Timestamp // The logged time of its completion.
	endTime      int64            // The Time of its completion.
	endLine      int              // The Line of its completion.
	Note         int              // Model-specific.
	Keyed        bool             // Its value was [key value].
	echoes       bool             // Its undeclared reply is its own argument.
}

// A Loader builds a history from events.
type Loader struct {
	Source
	At          int // The number of events so far.
	Initial     []int64
	Ops         []search.Operation
	IsUnchanged bool             // The current call has answered that it changed nothing.
	Current     *Call            // The call that is being translated.
	Running     map[int]*Call    // The pending operations, by their numbers in Add.
	infoLine    map[int]int      // By process: the line of its info event.
	user        *usermodel.Model // Set if the model is a porcupine.Model.

	Batch   int                     // How many operations prune waits for between passes.
	PruneAt int                     // The number of operations at the next pass.
	about   map[search.Content]bool // If not nil, only these values are loaded.

	NilReads []search.Operation // The nil reads that were ignored.
	Replies  []reply            // Those that are not declared.
	answers  map[string]bool    // The operations that have declared replies.
	early    map[int32][]int    // By cell: the IDs of deletes that may remove its initial value.
	settled  map[int32]int      // By cell: the first completion that shows or sets its value.

	forgotten      forgottenValues
	prunedCells    map[int32]bool // Those that have lost a write.
	lostQuietWrite bool           // One of them had a write that returned nothing, or its own value.
	hasSilentWrite bool           // Some write has returned nothing.

	faults int // How many of the buffered events may be faults.

	Discarding bool // Keep no more operations: the prefix is violated, or drawnCalls is reached.

	held     []heldEvent             // Events that are buffered until the model is known.
	detector Detector                // Infers the model from them.
	pairing  oplog.Pairing[struct{}] // For events that come from no file.
}

type heldEvent struct {
	op int
	events.Event
}

// setModel sets the model, and loads the buffered events.
func (l *Loader) setModel(model *Spec) error {
	batch := cmp.Or(l.Options.Limits.PrunedOps, minPruned)
	l.Model, l.Batch, l.PruneAt = model, batch, batch
	l.names = names{
		CellOf: map[string]int32{}, Scopes: map[string][]int32{},
		Words: map[int64]string{search.Unset: "null"}, ValueOf: map[string]int64{"null": search.Unset},
	}
	l.Running, l.infoLine, l.prunedCells = map[int]*Call{}, map[int]int{}, map[int32]bool{}
	l.TimeOrder = timeOrder{Horizon: math.MinInt64, Complete: math.MaxInt64, IsLost: model.HasRule()}
	l.proposed = map[string]bool{}
	l.answers, l.settled = map[string]bool{}, map[int32]int{}
	l.early = map[int32][]int{}
	l.forgotten = forgottenValues{}
	if states := model.States; states != nil {
		l.user = &usermodel.Model{Model: states()}
		if err := l.user.FillDefaults(); err != nil {
			return err
		}
	}
	if err := l.setInitial(l.Options.Initial); err != nil {
		return err
	}
	for i := range l.held {
		if err := l.Add(l.held[i].op, &l.held[i].Event); err != nil {
			return err
		}
	}
	l.held = nil
	return nil
}

// History returns the history. Call it after the last event.
func (l *Loader) History() (*search.History, error) {
	if l.Model == nil { // No event determined the model.
		l.Detected = true
		if err := l.setModel(l.detector.Fallback()); err != nil {
			return nil, err
		}
	}
	// Events writes only the balances of a run in which every operation has failed. Its verdict
	// is Unknown.
	isOpenedBank := l.Model.Holds == Amounts && l.OpenLine > 0
	if l.Counts[events.Invoke] == 0 && !l.Model.HasRule() && !isOpenedBank {
		return nil, events.Errorf(l.OpenLine, "the history has no operations")
	}
	for _, c := range l.Unfinished() {
		if err := l.Operation(c, nil); err != nil {
			return nil, err
		}
	}
	if l.Model.Finish != nil {
		l.Model.Finish(l)
	}
	search.KeepExtendedWrites(l.Ops)
	l.prepareStrongest()
	h := search.NewHistory(l.Initial, l.Ops)
	l.InferInitial(h.Ops)
	h.From, h.User = &l.Source, l.user
	if l.Model.Loaded != nil {
		l.Model.Loaded(l, h)
	}
	return h, nil
}

// Unfinished returns the pending operations in invocation order.
func (l *Loader) Unfinished() []*Call {
	return slices.SortedFunc(maps.Values(l.Running), func(a, b *Call) int {
		return cmp.Compare(a.ID, b.ID)
	})
}

// Begin implements reader.Sink.
func (l *Loader) Begin(f *reader.File) {
	l.Form, l.File = f.Form, f
}

// Event is Add for an event that no reader has paired.
func (l *Loader) Event(e *events.Event) error {
	op, err := l.pairing.Pair(e, struct{}{}, strconv.Itoa)
	if err != nil {
		return err
	}
	return l.Add(op, e)
}

// Add implements reader.Sink. It copies what it keeps.
func (l *Loader) Add(op int, e *events.Event) error {
	if l.Model == nil {
		if e.Process == events.Nemesis || e.Type == events.Info && e.F != "add" && e.F != "read" {
			if l.faults++; l.faults > reader.MaxFaults {
				return reader.TooManyFaults(e.Line)
			}
		}
		if e.Process == events.Nemesis && e.F != "open" {
			e.Value = e.Value[:min(len(e.Value), faultBytes)]
		}
		l.held = append(l.held, heldEvent{op, *e})
		l.held[len(l.held)-1].Value = bytes.Clone(e.Value)
		if model := l.detector.Detect(e); model != nil {
			l.Detected = true
			return l.setModel(model)
		}
		return nil
	}
	l.At++
	switch {
	case l.isOpenEvent(e):
		open := *e
		open.Value = bytes.Clone(e.Value)
		l.TimeOrder.opens = append(l.TimeOrder.opens, open)
		return l.loadOpenEvent(e)
	case e.Process == events.Nemesis:
		return l.fault(e)
	}
	endsWorkloadCall := l.Model.HasRule() && op != oplog.Single // Even a failure has data.
	if e.Type == events.Invoke || e.Type == events.OK || endsWorkloadCall {
		if err := events.CheckNames(e.Line, e.Value); err != nil {
			return err
		}
	}
	l.Counts[e.Type]++
	l.noteTime(e)
	if e.Type == events.Invoke {
		return l.invoke(op, e)
	}
	return l.end(op, e)
}

// faultBytes is how much of a fault's value is kept. A timeline shows no more.
const faultBytes = events.LongText

// fault keeps an event that is drawn, and not checked.
func (l *Loader) fault(e *events.Event) error {
	if len(l.Faults) == reader.MaxFaults {
		return reader.TooManyFaults(e.Line)
	}
	c := &Call{Event: *e, At: l.At}
	c.Value = bytes.Clone(e.Value[:min(len(e.Value), faultBytes)])
	l.Faults = append(l.Faults, c)
	return nil
}

// invoke records an invocation.
func (l *Loader) invoke(op int, e *events.Event) error {
	if line, dead := l.infoLine[e.Process]; dead {
		return events.Errorf(e.Line, "process %s invokes an operation after its info event of line %d: "+
			"that operation may still be running, so use a new process number",
			events.Clip(l.File.Client(e.Process), events.ShortText), line)
	}
	c := &Call{Event: *e, ID: l.Counts[events.Invoke] - 1, At: l.At}
	c.Value = bytes.Clone(e.Value)
	l.normalizeInvocation(c)
	if c.F == "" {
		return events.Errorf(e.Line, `missing field "f": name the operation, or pass --field op=COLUMN`)
	} else if !slices.Contains(l.Model.Operations, c.F) {
		return l.unknownOperation(&c.Event)
	}
	if l.File.Anonymous() && l.Model.NeedsClients {
		return events.Errorf(e.Line, "missing field %q: a %v history must identify its clients",
			"process", l.Model)
	}
	l.Running[op] = c
	if l.Model.Invoked != nil {
		l.Model.Invoked(l, c)
	}
	if !l.Discarding {
		l.Calls = append(l.Calls, c)
	}
	return nil
}

// end records a completion.
func (l *Loader) end(op int, e *events.Event) error {
	c, running := l.Running[op]
	if !running && e.Type == events.Info && !slices.Contains(l.Model.Operations, e.F) {
		l.Counts[events.Info]-- // Any process may log an info event, for example about its setup.
		return l.fault(e)
	}
	if !running && e.F == "open" {
		return l.unknownF(e)
	}
	if !running {
		return events.NoInvocation(e, l.File.Client(e.Process))
	}
	l.normalizeCompletion(c, e)
	if e.F != c.F && e.F != "" {
		return events.Errorf(e.Line, "%v event for %s does not match the %s invoked on line %d", e.Type,
			events.Quoted(e.F), events.Quoted(c.F), c.Line)
	}
	if e.Key != "" && e.Key != c.Key {
		return events.Errorf(e.Line, "%v event has key %s, but the key %s was invoked on line %d", e.Type,
			events.Quoted(e.Key), events.Quoted(c.Key), c.Line)
	}
	delete(l.Running, op)
	c.End, c.Outcome, c.Ended, c.endTime = l.At, e.Type, e.Logged(), e.Time
	c.endLine = e.Line
	if e.Type == events.Info {
		l.infoLine[e.Process] = e.Line
	}
	if err := l.Operation(c, e); err != nil {
		return err
	}
	if l.Model.Prune != nil {
		l.Model.Prune(l)
	}
	return nil
}

// Span returns the interval of an operation, in event positions.
func (c *Call) Span() events.Span {
	s := events.Span{Process: c.Process, Call: int64(c.At), Open: c.Outcome != events.OK}
	if !s.Open {
		s.Return = int64(c.End)
	}
	return s
}

// Operation adds a call, given its completion, or nil if it has none.
func (l *Loader) Operation(c *Call, end *events.Event) error {
	if l.Model.Add != nil {
		return l.Model.Add(l, c, end)
	}
	return l.Translate(c, end)
}

// Translate adds the program of a call to the history.
func (l *Loader) Translate(c *Call, end *events.Event) error {
	op, completion := search.Operation{Span: c.Span(), ID: c.ID}, end
	if op.Open {
		end = nil
	} else {
		c.Response = end.Value
	}
	l.Current = c
	l.IsUnchanged = end != nil && end.Reply().Kind == events.Changed && end.Reply().Value == "false"
	l.Scope = ""
	if !l.Model.Keyed {
		l.Scope = c.Key
	}
	program, err := l.Model.Program(l, &c.Event, end)
	if err != nil {
		return err
	}
	l.noteCoverage(c, program)
	op.Program, c.Response = l.relevant(program), bytes.Clone(c.Response)
	switch {
	case l.Discarding || len(op.Program) == 0 && !l.ListsNoAccounts(c):
		// The search does not need this operation.
	case c.Outcome != events.Fail:
		l.Ops = append(l.Ops, op)
		l.noteReply(c, completion)
	case l.Assumes() && op.Program[0].Code == search.Assign:
		op.Return = int64(c.End)
		l.failed = append(l.failed, op)
	}
	return nil
}

// Cell returns the cell with the given name, and creates it if necessary. If the model has no keys,
// each key of the file gets its own cells.
func (l *Loader) Cell(name string) int32 {
	scoped := name
	if l.Scope != "" {
		scoped = l.Scope + "\x00" + name
	}
	delete(l.UnusedKeys, name)
	c, known := l.CellOf[scoped]
	if !known {
		c = int32(len(l.Cells))
		l.CellOf[scoped] = c
		l.Scopes[l.Scope] = append(l.Scopes[l.Scope], c)
		l.Cells = append(l.Cells, name)
		first, told := l.InitialByKey[name]
		if !told {
			first = l.DefaultInitial
		}
		l.Initial = append(l.Initial, first)
	}
	return c
}

// Step returns the program of an operation under a porcupine.Model, whose Step gets input and
// output.
func (l *Loader) Step(key string, input, output any) search.Program {
	l.user.Ops = append(l.user.Ops, porcupine.Operation{Input: input, Output: output})
	return search.Program{search.Step.On(l.Cell(key), int64(len(l.user.Ops)-1))}
}

// Value interns a scalar: a string, a number, true, false, or null for unset.
func (l *Loader) Value(raw json.RawMessage) (v int64, ok bool) {
	if len(raw) == 0 {
		return 0, false
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	if err == nil && n == n<<3>>3 {
		return Integer(n), true
	}
	if v, ok = l.ValueOf[string(raw)]; ok {
		return v, true
	}
	text, content := string(raw), ""
	switch raw[0] {
	case '"': // A string has many encodings.
		content, _ = events.Unquote(raw)
		text = string(events.Marshal(content))
	case '[', '{':
		return 0, false
	case 't', 'f':
	default:
		if text, n, ok = number(text, l.Form); ok {
			return Integer(n), true
		}
	}
	if v, ok = l.ValueOf[text]; !ok {
		l.named++
		if raw[0] == '"' {
			v = search.Text(content)
		} else {
			v = l.named<<2 | 2
		}
		l.ValueOf[text], l.Words[v] = v, string(raw)
	}
	return v, true
}

// Document is like value, but for a register, which may also hold a list or an object. Encoding and
// field order do not affect equality.
func (l *Loader) Document(raw json.RawMessage) (v int64, ok bool) {
	if len(raw) == 0 || raw[0] != '[' && raw[0] != '{' {
		return l.Value(raw)
	}
	text, ok := events.Canonical(raw, func(given json.Number) json.Number {
		way, n, isInteger := number(string(given), l.Form)
		if isInteger {
			way = strconv.FormatInt(n, 10)
		}
		return json.Number(way)
	})
	if !ok {
		return 0, false
	}
	if v, ok = l.ValueOf[text]; !ok {
		l.named++
		v = l.named<<2 | 2
		l.ValueOf[text], l.Words[v] = v, text
	}
	return v, true
}

// Asked interns the argument of an invocation.
func (l *Loader) Asked(invoke *events.Event) (int64, error) {
	v, ok := l.Given(invoke.Value)
	if !ok {
		return 0, events.Errorf(invoke.Line,
			"value of %s must be a string, a number, true or false%s", invoke.F, ListAdvice(invoke.Value))
	}
	return v, nil
}

// Integer returns the value number of an integer. It is odd, and all others are even.
func Integer(n int64) int64 { return n<<2 | 1 }

// AsCount returns the integer that a value number stands for. As for a counter, null is 0.
func AsCount(v int64) (n int64, ok bool) { return v >> 2, v&3 == 1 || v == search.Unset }

// Text returns a value as JSON.
func (s *names) Text(v int64) string {
	if v&3 == 1 {
		return strconv.FormatInt(v>>2, 10)
	}
	return cmp.Or(s.Words[v], "a string that no read observed")
}

// Given is like value, but for values that must not be null.
func (l *Loader) Given(raw json.RawMessage) (v int64, ok bool) {
	v, ok = l.Value(raw)
	return v, ok && v != search.Unset
}

// CheckEchoedValue validates the completion of an operation without a result, such as a write: its
// value must be absent, or equal to that of the invocation.
func CheckEchoedValue(invoke, result *events.Event) error {
	if result == nil || events.IsNull(result.Value) || events.SameJSON(invoke.Value, result.Value) {
		return nil
	}
	return events.Errorf(result.Line, "the ok event of %s must repeat the value of line %d, or have "+
		"no value",
		invoke.F, invoke.Line)
}

// NoArgument returns an error if the invocation has a meaningful value. It allows the zero values
// of Go and Java structs, and the eventual result, which Knossos writes there.
func NoArgument(invoke, result *events.Event) error {
	if events.IsZero(invoke.Value) || result != nil && events.SameJSON(invoke.Value, result.Value) {
		return nil
	}
	return events.Errorf(invoke.Line, "value of %s must be null", invoke.F)
}

// unknownOperation is unknownF, except for the poll of a queue, which is not Kafka's (mutant
// history-poll-is-kafka).
func (l *Loader) unknownOperation(e *events.Event) error {
	flag := l.File.OperationFlag(e.F, "dequeue")
	if e.F == "poll" && flag != "" && slices.Contains(l.Model.Operations, "dequeue") {
		return events.UnknownWord(e.Line, `unknown f "poll" in a %v history: pass %s`, l.Model, flag)
	}
	return l.unknownF(e)
}

// unknownF returns the error for an operation that the model does not have.
func (l *Loader) unknownF(e *events.Event) error {
	model := l.Model
	switch isOpen := e.F == "open"; {
	case isOpen && model.Opens == "":
		return events.UnknownWord(e.Line, `unknown f "open": %s`, startsEmpty(model))
	case isOpen && e.Type != events.OK:
		return events.UnknownWord(e.Line, misplacedOpen)
	}
	var has, all []string
	for _, m := range l.Options.Catalog.Specs {
		all = append(all, m.Name)
		if !m.Asked && slices.Contains(m.Operations, e.F) {
			has = append(has, m.String())
		}
	}
	if has == nil {
		return events.UnknownWord(e.Line, "unknown f %s in a %v history: want %s; the models are %s",
			events.Quoted(e.F), model, strings.Join(model.Operations, ", "), strings.Join(all, ", "))
	}
	return events.UnknownWord(e.Line, "unknown f %s in a %v history: try --model %s",
		events.Quoted(e.F), model, strings.Join(has, " or "))
}

// minPruned is the minimum number of operations between two passes of prune.
const minPruned = 1 << 16

// LacksWrites implements history.History.LacksWrites.
func LacksWrites(h *search.History, r search.Result) bool {
	s := SourceOf(h)
	return s != nil && s.Model.LacksWrites != nil && s.Model.LacksWrites(h, r)
}

// ReadAgain implements history.History.ReadAgain.
func ReadAgain(h *search.History, r io.Reader) (*search.History, error) {
	if again := SourceOf(h).Model.ReadAgain; again != nil {
		return again(h, r)
	}
	return readRelevant(h, r)
}

// readRelevant rereads a history, and keeps only the instructions on the values of h.
func readRelevant(h *search.History, r io.Reader) (*search.History, error) {
	l, err := NewLoader(Config{Model: SourceOf(h).Model, BeginsEmpty: true})
	if err != nil {
		return nil, err
	}
	l.names, l.Initial, l.initialState = SourceOf(h).names, h.Initial, SourceOf(h).initialState
	l.InitialGiven, l.UnknownReads, l.Options = true, 0, SourceOf(h).Options
	l.about, l.PruneAt = map[search.Content]bool{}, math.MaxInt
	for i := range h.Ops {
		for _, in := range h.Ops[i].Program {
			l.about[in.Content()] = true
		}
	}
	options := l.Options.ForReader(SourceOf(h).ByTime)
	if err := reader.Scan(r, l, options); err != nil {
		return nil, err
	}
	l.Pruned = SourceOf(h).Pruned
	return l.History()
}

// relevant removes the instructions on values that are not being loaded.
func (l *Loader) relevant(program search.Program) search.Program {
	if l.about == nil {
		return program
	}
	return slices.DeleteFunc(program, func(in search.Instruction) bool {
		return !l.about[in.Content()]
	})
}

// A Config is the options of a loader. See history.ReadOptions.
type Config struct {
	Model       *Spec // If nil, it is inferred.
	Catalog     *Catalog
	Initial     string
	Nil         string
	BeginsEmpty bool // Do not infer the initial state.
	reader.Options
}

// ForReader returns the options of the reader, which sorts the events if ByTime is set.
func (o Config) ForReader(byTime bool) reader.Options {
	o.ByTime = byTime
	return o.Options
}

// NewLoader returns a loader, even with an error.
func NewLoader(o Config) (*Loader, error) {
	l := &Loader{Options: o}
	l.Assume = !o.BeginsEmpty
	if o.Model == nil {
		l.detector = o.Catalog.NewDetector()
		return l, nil
	}
	return l, l.setModel(o.Model)
}

// Load returns the history of the events that feed gives to a loader.
func Load(o Config, feed func(*Loader) error) (*search.History, error) {
	l, err := NewLoader(o)
	if err != nil {
		return nil, err
	}
	if err := feed(l); err != nil {
		return nil, l.File.WithMapAdvice(err)
	}
	h, err := l.History()
	return h, l.File.WithMapAdvice(err)
}
