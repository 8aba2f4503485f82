package course

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"paxoscommit/internal/wire"
)

// checkFieldNames returns an error that lists the fields of a body that no request has. A request
// with a misspelled crash_proposer_after commits, and would seem to have survived the crash.
func checkFieldNames(kind string, body json.RawMessage) error {
	var fields map[string]json.RawMessage
	if err := wire.Fields(kind, body, &fields); err != nil {
		return err
	}
	known := append(fieldNames[wire.Head](), fieldNames[request]()...)
	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		matches := func(k string) bool { return strings.EqualFold(k, name) } // as encoding/json does
		if !slices.ContainsFunc(known, matches) {
			unknown = append(unknown, fmt.Sprintf("%.40q", name))
		}
	}
	if unknown == nil {
		return nil
	}
	return fmt.Errorf("%s: ignoring unknown fields: %.400s; requests can have %s", kind,
		strings.Join(unknown, ", "), strings.Join(known, ", "))
}

// fieldNames returns the JSON names of the fields of the struct T.
func fieldNames[T any]() (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[T]()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
			names = append(names, name)
		}
	}
	return names
}
