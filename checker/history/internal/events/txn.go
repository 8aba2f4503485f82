package events

import (
	"database/sql/driver"
	"encoding/json"
	"errors"
)

// A TxnText holds the micro-operations of a transaction as JSON, for its invocation and its
// completion.
type TxnText struct{ Invoked, Completed []json.RawMessage }

// Add adds a read or a write of a key.
func (t *TxnText) Add(f string, key, asked, saw any) error {
	asked, err1 := driverValue(asked)
	saw, err2 := driverValue(saw)
	a, err3 := encode([]any{f, key, asked})
	b, err4 := encode([]any{f, key, saw})
	t.Invoked, t.Completed = append(t.Invoked, a), append(t.Completed, b)
	return errors.Join(err1, err2, err3, err4)
}

// driverValue converts a value from database/sql to one that encodes naturally as JSON.
func driverValue(value any) (any, error) {
	if v, ok := value.(driver.Valuer); ok { // Such as sql.NullInt64.
		return v.Value()
	}
	if text, ok := value.([]byte); ok {
		return string(text), nil
	}
	return value, nil
}
