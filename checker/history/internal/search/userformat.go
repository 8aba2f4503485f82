package search

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// maxPointers is the longest chain of pointers that is followed. A longer one may be cyclic, or
// lead from an operation into the system under test.
const maxPointers = 2

// format describes a value of a model that has no description of its own. It is fmt.Sprint, except
// that it follows pointers, and prints bytes as a quoted string.
func format(v any) string { return formatValue(reflect.ValueOf(v), maxPointers) }

func formatValue(v reflect.Value, pointers int) string {
	if !v.IsValid() {
		return "<nil>"
	}
	if v.CanInterface() {
		switch v.Interface().(type) {
		case fmt.Formatter, fmt.Stringer, error:
			return fmt.Sprint(v)
		}
	}
	var parts []string
	switch kind := v.Kind(); {
	case kind == reflect.Interface:
		return formatValue(v.Elem(), pointers)
	case kind == reflect.Pointer && pointers == 0 && !v.IsNil():
		return "..."
	case kind == reflect.Pointer:
		return formatValue(v.Elem(), pointers-1)
	case kind == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return fmt.Sprintf("%q", v.Bytes())
	case kind == reflect.Slice || kind == reflect.Array:
		for i := range v.Len() {
			parts = append(parts, formatValue(v.Index(i), pointers))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case kind == reflect.Struct:
		for i := range v.NumField() {
			parts = append(parts, formatValue(v.Field(i), pointers))
		}
		return "{" + strings.Join(parts, " ") + "}"
	case kind == reflect.Map:
		return formatMap(v, pointers)
	default:
		return fmt.Sprint(v)
	}
}

func formatMap(v reflect.Value, pointers int) string {
	type entry struct {
		number int64 // of an integer key
		text   string
	}
	var entries []entry
	for key, value := range v.Seq2() {
		e := entry{text: formatValue(key, pointers) + ":" + formatValue(value, pointers)}
		if key.CanInt() {
			e.number = key.Int()
		}
		entries = append(entries, e)
	}
	slices.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.number, b.number), cmp.Compare(a.text, b.text))
	})
	parts := make([]string, len(entries))
	for i, e := range entries {
		parts[i] = e.text
	}
	return "map[" + strings.Join(parts, " ") + "]"
}
