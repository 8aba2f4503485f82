package events

import (
	"encoding/json"
)

// An EventType says what an event tells of its operation. The zero value is none of them.
type EventType uint8

const (
	// Invoke is the call of an operation.
	Invoke EventType = iota + 1
	// OK is the return of an operation that took effect.
	OK
	// Fail is the return of an operation that definitely did not take effect.
	Fail
	// Info says that nothing will be known of the operation: it may take effect now, later or never.
	Info
)

// String returns the word of the file format.
func (t EventType) String() string {
	if t < Invoke || t > Info {
		return "none"
	}
	return [...]string{Invoke: "invoke", OK: "ok", Fail: "fail", Info: "info"}[t]
}

// Nemesis is the process of events that tell of faults. They are shown, and not judged.
const Nemesis = -1

// An Event is one line of a history.
type Event struct {
	Process int             // The client, from 0, with one open operation at most; or Nemesis.
	Type    EventType       // Invoke, or how the operation ended.
	F       string          // The operation's name in its model, such as "read".
	Key     string          // The register or transaction, where the model has several; else empty.
	Value   json.RawMessage // The argument of an invocation or the answer; nil where left out.
	Time    int64           // Nanoseconds since any moment; does not decrease.
	Line    int             // Where it was read, from 1; not written.
	Marks   Marks           // What only some workloads need.
}

// Marks are the parts of an event that only some of Jepsen's workloads need.
type Marks struct {
	Final      bool     // A read ran after the system had time to converge.
	Rewinds    bool     // An assign seeks to the beginning of its logs.
	Rebalanced []string // The keys that were reassigned to another consumer during a poll.
}

// A Span says which process ran an operation, and when.
type Span struct {
	Process int   // The client. An open operation ends its process: the next needs a new number.
	Call    int64 // When it was invoked, on any clock that orders all events.
	Return  int64 // When its answer came, not before Call; equal times of two events: concurrent.
	Open    bool  // No answer came: Return is not looked at.
}
