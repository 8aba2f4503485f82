package events

import (
	"database/sql/driver"
	"encoding"
	"encoding/json"
	"errors"
	"reflect"
	"unicode/utf8"
)

// A TxnText holds the micro-operations of a transaction as JSON, for its invocation and its
// completion.
type TxnText struct{ Invoked, Completed []json.RawMessage }

// Add adds a read or a write of a key.
func (t *TxnText) Add(f string, key, asked, saw any) error {
	if name, ok := key.(string); ok {
		key = spellBytes(name)
	}
	asked, err1 := driverValue(asked)
	saw, err2 := driverValue(saw)
	a, err3 := encode([]any{f, key, asked})
	b, err4 := encode([]any{f, key, saw})
	t.Invoked, t.Completed = append(t.Invoked, a), append(t.Completed, b)
	return errors.Join(err1, err2, err3, err4)
}

// driverValue converts a value from database/sql to one that encodes naturally as JSON.
func driverValue(value any) (any, error) {
	if text, ok := value.([]byte); ok { // Even a nil one is empty.
		return spellBytes(string(text)), nil
	}
	return convert(reflect.ValueOf(value))
}

// convert gives a value one form, also behind a pointer and in a list. Bytes become text and keep
// their differences, and NULL is nil.
func convert(v reflect.Value) (any, error) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() || (v.Kind() == reflect.Pointer && v.IsNil()) {
		return nil, nil
	}
	switch value := v.Interface().(type) {
	case driver.Valuer: // Such as sql.NullInt64.
		plain, err := value.Value()
		if _, isValuer := plain.(driver.Valuer); err != nil || isValuer { // It may return itself.
			return plain, err
		}
		return convert(reflect.ValueOf(plain))
	case json.Marshaler, encoding.TextMarshaler:
		return value, nil
	}
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		return convert(v.Elem())
	case kind == reflect.String && !utf8.ValidString(v.String()):
		return spellBytes(v.String()), nil
	case kind == reflect.Slice && v.IsNil():
		return nil, nil
	case kind == reflect.Slice && v.Type().Elem() == reflect.TypeFor[byte]():
		return spellBytes(string(v.Bytes())), nil
	case kind == reflect.Slice, kind == reflect.Array:
		return convertItems(v)
	case v.CanAddr(): // Its pointer may have the method that encodes it, as that of a big.Int has.
		return v.Addr().Interface(), nil
	default:
		return v.Interface(), nil
	}
}

func convertItems(list reflect.Value) (items []any, err error) {
	items = make([]any, list.Len())
	for i := 0; i < len(items) && err == nil; i++ {
		items[i], err = convert(list.Index(i))
	}
	return items, err
}
