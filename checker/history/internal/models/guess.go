package models

import (
	"encoding/json"
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// clues are what the events so far tell about the model, if none of them told it alone.
type clues struct {
	adds    bool // There was an add.
	numbers bool // A read returned a number.
	lists   bool // A read returned a list.
	objects bool // A read returned an object.
	members bool // A read returned a list that was not empty.
}

// guess returns the model of the events so far, of which e is the latest, or 0 if it may be one of
// several. Sets and counters have an add, and only their reads tell them apart. Broadcasts have the
// same reads as a set.
func (c *clues) guess(e *events.Event) Model {
	if e.Process == events.Nemesis {
		return 0
	}
	if value := e.Value; e.F == "read" && e.Type == events.OK && len(value) > 0 {
		c.lists = c.lists || value[0] == '['
		pair, _ := events.Items(nil, value)
		c.objects = c.objects || value[0] == '{' ||
			len(pair) == 2 && pair[0][0] != '{' && pair[1][0] == '{'
		c.members = c.members || value[0] == '[' && string(value) != "[]"
		c.numbers = c.numbers || value[0] == '-' || value[0] >= '0' && value[0] <= '9'
	}
	c.adds = c.adds || e.F == "add"
	switch {
	case c.adds && c.lists:
		return ModelSet
	case c.adds && c.numbers:
		return ModelCounter
	case e.F == "add":
		return 0
	}
	return guess(e)
}

// rest returns the model of events that did not tell it.
func (c *clues) rest() Model {
	switch {
	case c.objects:
		return ModelBank
	case c.members:
		return ModelSet
	case c.adds || c.lists:
		return ModelGSet // Its rule is Unknown if no read was answered, or if the reads are empty.
	default:
		return ModelRegister
	}
}

// guess returns the model whose operation an event is of, or 0 if it may be of several.
func guess(e *events.Event) (found Model) {
	value := e.Value
	if pair, _ := events.Items(nil, value); len(pair) == 2 && pair[0][0] != '[' {
		value = pair[1] // Behind a key.
	}
	switch {
	case e.Process == events.Nemesis || e.F == "open":
		return 0
	case e.F == "" || e.F == "txn" || events.IsMicroOps(value):
		return guessTxn(e, value)
	}
	for _, m := range Models() {
		if !Table[m].asked && slices.Contains(Table[m].operations, e.F) {
			if found != 0 {
				return 0
			}
			found = m
		}
	}
	return found
}

// guessTxn tells transactions on lists from those on registers.
func guessTxn(e *events.Event, value json.RawMessage) Model {
	ops, _ := events.Items(nil, value)
	for _, op := range ops {
		items, _ := events.Items(nil, op)
		if len(items) > 0 {
			if word, _ := events.Unquote(items[0]); strings.TrimPrefix(word, ":") == "send" ||
				strings.TrimPrefix(word, ":") == "poll" {
				return ModelKafka
			}
		}
		if len(items) != 3 {
			continue // A short read tells nothing.
		}
		switch does := events.WordOf(items[0]); {
		case does == "append", e.Type == events.OK && items[2][0] == '[':
			return ModelAppend
		case does == "w", e.Type == events.OK && !events.IsNull(items[2]):
			return ModelKV
		}
	}
	return 0
}
