package history

import (
	"context"
	"io"

	"github.com/anishathalye/porcupine"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/explain"
	"paxoscommit/checker/history/internal/isolation"
	"paxoscommit/checker/history/internal/models"
	"paxoscommit/checker/history/internal/reader"
	"paxoscommit/checker/history/internal/search"
)

// A History is a set of operations, ready to be judged. It is not changed by judging, and may be
// judged by several goroutines at once.
type History struct{ ops *search.History }

func wrap(h *search.History, err error) (*History, error) {
	if err != nil {
		return nil, err
	}
	return &History{h}, nil
}

// Read reads a history in any of the forms that docs/testing/histories.md lists, such as JSON, or the EDN
// of Jepsen and Maelstrom. The file may be compressed by gzip, and may be UTF-16. If model is 0,
// the operations tell which one it is, and [History.Model] returns it. A history of events may have
// any length, because Read keeps only what it needs.
//
// If the input is wrong, Read returns an *InputError with the line. For example:
//
//   - a completion has no invocation, or a process has two open operations;
//   - a process goes on after an info: its operation may still run, so the next operation needs a
//     new process number;
//   - f is unknown, or a value has the wrong shape;
//   - the history has no events: it would hold although nothing was judged.
//
// Read returns an error of r as it is.
//
// If the events are not in the order of their times, because the file has one client after the
// other, Read goes back to the beginning and sorts them. So r must be an io.Seeker then, such as a
// file.
func Read(model Model, r io.Reader) (*History, error) { return ReadOpened(model, "", r) }

// ReadOpened is Read for a system that did not begin empty: initial is the value of an open line,
// as JSON. If it is empty, and the history does not say how the system began, the first reads tell.
// The report then says what was assumed.
func ReadOpened(model Model, initial string, r io.Reader) (*History, error) {
	return wrap(models.ReadOpened(model, initial, r))
}

// ReadOptions say how [ReadWith] reads a file. The zero value is what [Read] does without a model.
type ReadOptions struct {
	// Model is 0 if the operations tell it.
	Model Model
	// Initial is the initial state as JSON, as for [ReadOpened].
	Initial string
	// Fields gives columns their roles, like the flag --field: a list of ROLE=COLUMN, and of COLUMN=-
	// for a column to ignore, such as "end=response_time,status=result,node=-". docs/testing/histories.md has
	// the roles. A column that is not listed gets its role from its name.
	Fields string
	// Nil is what a register read of nil or null means: "absent" or "unknown". If it is empty, null in
	// JSON is absent, and a file of Jepsen is checked with both meanings.
	Nil string
}

// ReadWith is [Read] with options. It returns an error if they are invalid, or if Fields names a
// column that the file does not have.
func ReadWith(r io.Reader, o ReadOptions) (*History, error) {
	return wrap(models.ReadWith(r, models.Options{
		Model: o.Model, Initial: o.Initial, Fields: o.Fields, Nil: o.Nil,
	}))
}

// ReadAgain reads the file of a history from its beginning, and keeps only what is about the values
// that are left.
func (h *History) ReadAgain(r io.Reader) (*History, error) {
	return wrap(models.ReadAgain(h.ops, r))
}

// FromPorcupine makes a history of operations under a porcupine.Model, which is used as it is, with
// its Partition. It fails if the model cannot step, if an operation returns before its call, or if
// Partition makes up operations.
func FromPorcupine(model porcupine.Model, ops []porcupine.Operation) (*History, error) {
	return wrap(search.FromPorcupine(model, ops))
}

// Bank makes a history of a bank whose accounts open with these balances. Transfers that failed
// are to be left out. It returns an error for an operation that cannot be: an account that does
// not exist, opening balances below 0 or above MaxMoney together, an amount below 0 or above
// MaxMoney, a return before the call.
func Bank(opening []int64, ops []BankOp) (*History, error) {
	return wrap(models.Bank(opening, ops))
}

// Until returns the same history, which is judged, explained and drawn only until ctx is done. A
// verdict that was not found by then is Unknown. This also holds if the Step of a porcupine.Model
// does not return: it is left alone, and ends in the background. A StepContext gets ctx.
func (h *History) Until(ctx context.Context) *History { return &History{h.ops.Until(ctx)} }

// Model returns the model of a history that was read, else 0.
func (h *History) Model() Model { return models.ModelOf(h.ops) }

// Check judges the history and has the verdict confirmed: Judge, and then Confirm.
func (h *History) Check(budget int) (Result, error) { return models.Check(h.ops, budget) }

// Judge returns the first verdict that a checker comes to. If the model has a checker that needs no
// search, that one goes first. If there is none, or it finds no verdict, the others judge one after
// the other. Each may take budget steps, and budget more for every 20,000 operations.
//
// The verdict is Unknown if no operation of the clients succeeded: even a system that is down would
// pass then. So it is if reads were invoked and none succeeded, and if the reader sees a second
// reading of the file with another verdict. A Bank is judged all the same, because a
// simulation knows what ran.
func (h *History) Judge(budget int) Result { return models.Judge(h.ops, budget) }

// Confirm lets another checker judge what Judge has judged, within as many steps as that took, or a
// few thousand. The error is ErrDisagree if it comes to another verdict; then the verdict is
// Unknown.
func (h *History) Confirm(r Result) (Result, error) { return h.ops.Confirm(r) }

// LacksWrites reports whether a violation rests on a value whose write may have been left out,
// because it was overwritten long before. ReadAgain finds it.
func (h *History) LacksWrites(r Result) bool { return models.LacksWrites(h.ops, r) }

// Anomalies counts the anomalies of transactions, and the chances for them: pairs of transactions
// that ran at the same time and could have shown one. It is nil for models without transactions.
func (h *History) Anomalies() []Anomaly { return models.Anomalies(h.ops) }

// Describe returns one line about an operation, by its number: that of its invocation in a file.
func (h *History) Describe(id int) string { return models.Describe(h.ops, id) }

// Report describes the result of Check for a history from Read, FromPorcupine or a Recorder.
func (h *History) Report(r Result) Report { return explain.ReportOf(h.ops, r) }

// Shrink returns a short history that shows why a history is violated, with as few operations as it
// finds within budget steps. The same operation has no place, and without it the others have an
// order. If one of them reads a value, the write of that value stays too.
func (h *History) Shrink(r Result, budget int) *History { return &History{h.ops.Shrink(r, budget)} }

// Draw writes a page with the report and a picture of the operations that contradict each other,
// of those around them, and of the faults at that time. So it is as small for a long history as for
// a short one. Of a history that holds it shows the beginning.
func (h *History) Draw(w io.Writer, r Result) error { return explain.Draw(h.ops, w, r) }

// WriteTest writes a Go test that a history is not linearizable. The history must come from a file.
func (h *History) WriteTest(w io.Writer) error { return explain.WriteTest(h.ops, w) }

// WriteTestAs is WriteTest for a package and a test of these names.
func (h *History) WriteTestAs(w io.Writer, pkg, test string) error {
	return explain.WriteTestAs(h.ops, w, pkg, test)
}

// Types for users, from the folders below this one. Each is explained there.
type (
	// An Event is one line of a history.
	Event = events.Event
	// An EventType says what an event tells of its operation. The zero value is none of them.
	EventType = events.EventType
	// An InputError says what is wrong with a history, in one line.
	InputError = events.InputError
	// A Span says which process ran an operation, and when.
	Span = events.Span

	// A Model says what the operations of a history mean. The zero value is none of them.
	Model = models.Model
	// A BankOp is one operation on a bank: a transfer if Amount is above 0, else a read.
	BankOp = models.BankOp
	// An Anomaly says how often transactions showed one kind of anomaly, and how many chances they
	// had.
	Anomaly = models.Anomaly

	// A Result is the answer to whether a history is linearizable.
	Result = search.Result
	// A Level is an isolation level. The zero value is none of them.
	Level = isolation.Level

	// A Report is the answer about a history that was loaded from events, for people and machines.
	Report = explain.Report
)

const (
	// Invoke is the call of an operation.
	Invoke = events.Invoke
	// OK is the return of an operation that took effect.
	OK = events.OK
	// Fail is the return of an operation that definitely did not take effect.
	Fail = events.Fail
	// Info says that no answer will come: the operation may take effect now, later or never.
	Info = events.Info
	// Nemesis is the process of events that tell of faults. They are shown, and not judged.
	Nemesis = events.Nemesis
	// MaxLineBytes is the longest event, so that a wrong file cannot take all memory.
	MaxLineBytes = reader.MaxLineBytes
	// MaxMoney is the most that all accounts of a bank may open with together.
	MaxMoney = models.MaxMoney
)

// The models. docs/testing/histories.md says what each holds.
const (
	ModelRegister  = models.ModelRegister
	ModelWriteOnce = models.ModelWriteOnce
	ModelBank      = models.ModelBank
	ModelKV        = models.ModelKV
	ModelAppend    = models.ModelAppend
	ModelSet       = models.ModelSet
	ModelQueue     = models.ModelQueue
	ModelMutex     = models.ModelMutex
)

// The workloads, whose histories need no order. docs/testing/workloads.md has the rule of each.
const (
	ModelEcho       = models.ModelEcho
	ModelUniqueIDs  = models.ModelUniqueIDs
	ModelBroadcast  = models.ModelBroadcast
	ModelGSet       = models.ModelGSet
	ModelFinalSet   = models.ModelFinalSet
	ModelGCounter   = models.ModelGCounter
	ModelPNCounter  = models.ModelPNCounter
	ModelCounter    = models.ModelCounter
	ModelTotalQueue = models.ModelTotalQueue
	ModelKafka      = models.ModelKafka
)

// The isolation levels. Each allows less than the one before it.
const (
	ReadCommitted      = isolation.ReadCommitted // has no dirty writes and no dirty reads
	SnapshotIsolation  = isolation.SnapshotIsolation
	Serializable       = isolation.Serializable
	StrictSerializable = isolation.StrictSerializable // also agrees with real time
)

// ErrDisagree is the error of two checkers that gave different answers: one of them is wrong, so
// neither answer may be used.
var ErrDisagree = search.ErrDisagree

// ParseModel returns the model of that name, or an error that lists the names.
func ParseModel(name string) (Model, error) { return models.ParseModel(name) }

// Models returns all models.
func Models() []Model { return models.Models() }

// ModelNames lists the names of all models for people.
func ModelNames() string { return models.ModelNames() }

// ParseLevel returns the level of that name, in which hyphens may stand for spaces. Repeatable read
// is what PostgreSQL calls snapshot isolation.
func ParseLevel(name string) (Level, error) { return isolation.ParseLevel(name) }

// WriteJSON writes events as Read reads them, a line each. It fails if w does, or if a value is not
// JSON.
func WriteJSON(w io.Writer, all []Event) error { return events.WriteJSON(w, all) }

// BankEvents returns the events of a bank, for WriteJSON. The accounts have these names.
func BankEvents(names []string, opening []int64, ops []BankOp) []Event {
	return models.BankEvents(names, opening, ops)
}
