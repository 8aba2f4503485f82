package models

import (
	"encoding/json"
	"slices"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// SharesKey returns a function that reports whether an operation uses a key of the given
// operations. If the keys of an operation are not known, it may use any.
func (s *Source) SharesKey(ids []int) func(id int) bool {
	type scopedKey struct{ scope, key string }
	scopes, anyKey, used := map[string]bool{}, map[string]bool{}, map[scopedKey]bool{}
	for _, id := range ids {
		scope, keys := s.keysOf(s.Call(id))
		scopes[scope], anyKey[scope] = true, anyKey[scope] || keys == nil
		for _, key := range keys {
			used[scopedKey{scope, key}] = true
		}
	}
	return func(id int) bool {
		scope, keys := s.keysOf(s.Call(id))
		isUsed := func(key string) bool { return used[scopedKey{scope, key}] }
		return scopes[scope] && (keys == nil || anyKey[scope] || slices.ContainsFunc(keys, isUsed))
	}
}

// keysOf returns the independent key of an operation, and the keys of its micro-operations.
func (s *Source) keysOf(c *Call) (scope string, keys []string) {
	if t, ok := s.notes.(*transactions); ok {
		for _, op := range t.txns[c.note].Ops {
			keys = append(keys, s.Cells[op.Key])
		}
		return c.Key, keys
	}
	if !s.Model.HasRule() {
		return c.Key, nil
	}
	scope, value := c.Key, c.Value
	isWhole := len(c.Response) <= events.BothEnds && json.Valid(c.Response)
	if (s.Model == ModelKafka || events.IsNull(value)) && isWhole {
		value = c.Response
	}
	if s.independentKeys {
		scope, value, _ = splitKey(value)
	}
	if s.Model == ModelKafka {
		keys = kafkaKeys(value)
	}
	return scope, keys
}

// kafkaKeys returns the logs that sends and completed polls name, or nil for any other value.
func kafkaKeys(value json.RawMessage) (keys []string) {
	ops, _ := events.Items(nil, value)
	for _, op := range ops {
		var polled map[string]json.RawMessage
		switch fields, _ := events.Items(nil, op); {
		case len(fields) == 3:
			keys = append(keys, strings.TrimPrefix(events.Unquoted(fields[1]), ":"))
		case len(fields) == 2 && json.Unmarshal(events.Lossless(fields[1]), &polled) == nil:
			for key := range polled {
				keys = append(keys, strings.TrimPrefix(key, ":"))
			}
		default:
			return nil
		}
	}
	return keys
}
