package models

import (
	"encoding/json"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/reader"
)

// The models accept one encoding of each operation. This file converts those of other tools to it.

// txns reports whether the operations of a model are transactions.
func (m Model) txns() bool { return m == ModelKV || m == ModelAppend }

// normalizeInvocation converts an invocation to the model's encoding.
func (l *Loader) normalizeInvocation(c *Call) {
	if l.Model.HasRule() {
		return
	}
	// A register may hold a list. It is [key value] only in an event that has no key of its own.
	isList := l.Model == ModelRegister &&
		(c.Key != "" && l.Form != reader.FormJepsen || l.Form == reader.FormRecords)
	key, value := l.split(&c.Event)
	if isList {
		l.keyUse.noteUnsplit(c, key != nil)
	} else if key != nil {
		if name, ok := events.KeyName(key); ok && (c.Key == "" || c.Key == name) {
			c.Key, c.Value, c.keyed = name, value, true
			l.keyUse.noteSplit(c)
		}
	}
	switch {
	case l.Model.txns():
		if c.F == "" || c.F != "txn" && events.IsMicroOps(c.Value) { // f may just mark it as read-only.
			c.F = "txn"
		}
	case l.Form != reader.FormJepsen:
	case l.Model == ModelMutex: // Some tests give each call a number.
		c.Value = nil
	case c.F == "read" && l.Model != ModelBank && len(c.Value) > 0 && c.Value[0] != '[':
		c.Value = nil // Knossos writes what the read will see.
	}
}

// normalizeCompletion converts a completion to the model's encoding.
func (l *Loader) normalizeCompletion(c *Call, e *events.Event) {
	if l.Model.HasRule() {
		return
	}
	l.keyUse.noteCompletion(c, e)
	if c.keyed {
		if key, value := l.split(e); key != nil {
			e.Value = value
		}
	}
	if l.Model.txns() && c.F == "txn" {
		e.F = ""
	}
	if l.Model == ModelMutex && e.Type == events.OK && string(e.Value) == "false" { // Try-lock failed.
		l.Counts[events.OK]--
		l.Counts[events.Fail]++
		e.Type = events.Fail
	}
	if l.Model == ModelMutex && len(e.Value) > 0 &&
		(l.Form == reader.FormJepsen || e.Value[0] == '{' || string(e.Value) == "true") {
		e.Value = nil // A fencing token, or the result of a try-lock.
	}
}

// split separates the key from a value of Jepsen's independent tests: [key value], or [key old new]
// for a cas. If the invocation had a key, so does the completion.
func (l *Loader) split(e *events.Event) (key, value json.RawMessage) {
	if len(e.Value) < 2 || e.Value[0] != '[' || e.Value[1] == '[' {
		return nil, nil
	}
	items, _ := events.Items(nil, e.Value)
	switch {
	case len(items) == 3 && e.F == "cas":
		return items[0], events.JoinArray(items[1:]...)
	case len(items) != 2 || events.IsNull(items[0]):
		return nil, nil
	case e.Type != events.Invoke, l.Model == ModelBank && items[1][0] == '[',
		l.Model.txns() && string(items[1]) == "[]":
		return items[0], items[1]
	case e.F == "cas" && items[1][0] != '[', // [old new]
		l.Model == ModelBank && e.F == "read" && !events.IsNull(items[1]), // Two accounts.
		l.Model.txns() && !events.IsMicroOps(items[1]):
		return nil, nil
	default:
		return items[0], items[1]
	}
}

// drain translates a drain into one dequeue for each value, and one that finds the queue empty. If
// nothing ran concurrently, the dequeues are sequential. Otherwise each spans the whole drain,
// because other clients may have dequeued in between.
func (l *Loader) drain(c *Call, end *events.Event) error {
	switch c.Outcome {
	case events.OK:
	case events.Fail:
		return nil
	default:
		return events.Errorf(c.Line, "this drain is indeterminate, so the contents of the queue are "+
			"unknown: end the history before it")
	}
	taken, ok := events.Items(nil, end.Value)
	if !ok && !events.IsNull(end.Value) {
		return events.Errorf(end.Line, "the result of a drain must be the list of dequeued values")
	}
	overlapsNone := l.at == c.At+1 && len(l.running) == 0
	call, from := c, c.At
	for i, value := range append(taken, events.Null()) { // The last one finds the queue empty.
		if i > 0 {
			l.Counts[events.Invoke]++
			l.Counts[events.OK]++
			next := *c
			call, next.ID = &next, l.Counts[events.Invoke]-1
			if overlapsNone {
				from = l.at + 1
				l.at += 2
			}
			l.Calls = append(l.Calls, call)
		}
		call.F, call.Value, call.At, call.End = "dequeue", nil, from, l.at
		result := events.Event{Type: events.OK, F: "dequeue", Value: value, Line: end.Line}
		if err := l.operation(call, &result); err != nil {
			return err
		}
	}
	return nil
}
