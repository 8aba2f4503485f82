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

// driverValue converts a value from database/sql, or a slice of such values, to one that encodes
// naturally as JSON. Bytes become text, and keep their differences.
func driverValue(value any) (converted any, err error) {
	if v, ok := value.(driver.Valuer); ok { // Such as sql.NullInt64.
		if value, err = v.Value(); err != nil {
			return nil, err
		}
	}
	switch value.(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return value, nil
	}
	switch v := reflect.ValueOf(value); {
	case v.Kind() == reflect.Pointer && !v.IsNil() && v.Elem().Kind() != reflect.Struct:
		return driverValue(v.Elem().Interface())
	case v.Kind() == reflect.String && !utf8.ValidString(v.String()):
		return spellBytes(v.String()), nil
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return spellBytes(string(v.Bytes())), nil
	case v.Kind() == reflect.Slice && !v.IsNil():
		items := make([]any, v.Len())
		for i := 0; i < len(items) && err == nil; i++ {
			items[i], err = driverValue(v.Index(i).Addr().Interface())
		}
		return items, err
	default:
		return value, nil
	}
}
