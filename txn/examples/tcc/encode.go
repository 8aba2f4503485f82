package tcc

import (
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
)

// encodeExactly returns JSON that decodes to a value equal to op. With json.Marshal alone, an
// amount in an unexported field would arrive as zero, and commit.
func encodeExactly[Op any](op Op) ([]byte, error) {
	data, err := json.Marshal(op)
	if err != nil {
		return nil, err
	}
	var decoded Op
	if err := decodeStrictly(data, &decoded); err != nil {
		return nil, err
	}
	if !isEqual(reflect.ValueOf(&op), reflect.ValueOf(&decoded)) {
		return nil, errors.New("JSON changes its value: use exported fields that hold numbers, valid " +
			"UTF-8, time.Time or a decimal with an Equal method, and omitzero instead of omitempty")
	}
	return data, nil
}

// isEqual is reflect.DeepEqual for two values of one type, except that it lets a time or a decimal
// compare itself. So 19.90 equals 19.9, and a time equals the same instant in an unnamed zone.
func isEqual(a, b reflect.Value) bool {
	if a.IsZero() && b.IsZero() {
		return true
	}
	if a.CanInterface() && reflect.DeepEqual(a.Interface(), b.Interface()) {
		return true
	}
	if a.Kind() == reflect.Pointer && (a.IsNil() || b.IsNil()) {
		return false
	}
	if comparesItself(a) {
		return a.MethodByName("Equal").Call([]reflect.Value{b})[0].Bool()
	}
	return hasEqualParts(a, b)
}

// comparesItself reports whether v is a scalar with a method Equal for its own type. A scalar is a
// type that encodes itself as text. The Equal of any other, such as an order, may compare only IDs.
func comparesItself(v reflect.Value) bool {
	t := v.Type()
	if !v.CanInterface() || !t.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return false
	}
	want := reflect.FuncOf([]reflect.Type{t, t}, []reflect.Type{reflect.TypeFor[bool]()}, false)
	equal, ok := t.MethodByName("Equal")
	return ok && equal.Type == want
}

// hasEqualParts applies isEqual to each field or element. It is false for a type that has none.
func hasEqualParts(a, b reflect.Value) bool {
	switch a.Kind() {
	case reflect.Pointer:
		return isEqual(a.Elem(), b.Elem())
	case reflect.Struct:
		return all(a.NumField(), func(i int) bool { return isEqual(a.Field(i), b.Field(i)) })
	case reflect.Slice, reflect.Array:
		return hasSameSize(a, b) &&
			all(a.Len(), func(i int) bool { return isEqual(a.Index(i), b.Index(i)) })
	case reflect.Map:
		keys := a.MapKeys()
		return hasSameSize(a, b) && all(len(keys), func(i int) bool {
			return b.MapIndex(keys[i]).IsValid() && isEqual(a.MapIndex(keys[i]), b.MapIndex(keys[i]))
		})
	default:
		return false
	}
}

// hasSameSize compares lengths. It tells nil from empty, because SQL stores only nil as null.
func hasSameSize(a, b reflect.Value) bool {
	return a.Kind() == reflect.Array || (a.Len() == b.Len() && a.IsNil() == b.IsNil())
}

// all reports whether holds is true for 0 to n-1.
func all(n int, holds func(i int) bool) bool {
	for i := range n {
		if !holds(i) {
			return false
		}
	}
	return true
}
