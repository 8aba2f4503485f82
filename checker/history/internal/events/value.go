package events

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
)

// WordOf returns what an operation of a transaction does, by its first word: "r", "w" or "append".
// It returns "" for any other word.
func WordOf(word json.RawMessage) string {
	switch string(word) {
	case `"r"`, `":r"`, `"read"`, `":read"`, `"get"`, `":get"`:
		return "r"
	case `"w"`, `":w"`, `"write"`, `":write"`, `"put"`, `":put"`:
		return "w"
	case `"append"`, `":append"`:
		return "append"
	default:
		return ""
	}
}

// IsMicroOps reports whether a value is a list of the operations of a transaction.
func IsMicroOps(value json.RawMessage) bool {
	ops, _ := Items(nil, value)
	if len(ops) == 0 {
		return false
	}
	items, _ := Items(nil, ops[0])
	return len(items) == 3 && WordOf(items[0]) != "" || len(items) == 2 && WordOf(items[0]) == "r"
}

// KeyName returns the name of a register, key or account: a string, or the digits of an integer.
func KeyName(raw json.RawMessage) (text string, ok bool) {
	if text, ok = Unquote(raw); ok {
		return text, true
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	return strconv.FormatInt(n, 10), err == nil
}

// Separates reports whether a character may stand between values.
func Separates(c byte) bool { return c <= ' ' || c == ',' }

// Blank returns where what separates values ends.
func Blank(text []byte, at int) int {
	for at < len(text) && Separates(text[at]) {
		at++
	}
	return at
}

// WordEnd returns where a number or a word ends, or a keyword or symbol of EDN.
func WordEnd(text []byte, at int) int {
	for ; at < len(text); at++ {
		switch text[at] {
		case ' ', ',', '\n', '\t', '\r', '\f', '{', '}', '[', ']', '(', ')', '"', ';':
			return at
		}
	}
	return at
}

// stringEnd returns where a string ends, behind its closing quote; at is behind the opening one.
func stringEnd(text []byte, at int) int {
	for ; at < len(text); at++ {
		switch text[at] {
		case '\\':
			at++
		case '"':
			return at + 1
		}
	}
	return len(text)
}

// ValueEnd returns where the value ends that begins at a place, or the length of text if it goes on
// behind it. Only brackets and strings count. So the value may be JSON or EDN, and need not be
// correct.
func ValueEnd(text []byte, at int) int {
	for depth := 0; at < len(text); {
		switch text[at] {
		case '"':
			at = stringEnd(text, at+1)
		case '(', '[', '{':
			depth++
			at++
			continue
		case ')', ']', '}':
			if depth == 0 {
				return at
			}
			depth--
			at++
		case '\\': // A character.
			at = WordEnd(text, at+2)
		case ';':
			at = LineEnd(text, at)
			continue
		case '#': // A tag, or a set: the value itself follows. But ##Inf and #'a are values.
			next := text[min(at+1, len(text)-1)]
			if at = WordEnd(text, at+1); next != '#' && next != '\'' {
				continue
			}
		default:
			if Separates(text[at]) {
				at++
				continue
			}
			at = WordEnd(text, at)
		}
		if depth == 0 {
			return min(at, len(text))
		}
	}
	return len(text)
}

// LineEnd returns where a line ends, before its line feed.
func LineEnd(text []byte, at int) int {
	if end := bytes.IndexByte(text[at:], '\n'); end >= 0 {
		return at + end
	}
	return len(text)
}

// Items returns the items of a JSON array after those in dst. ok is false if the value is none.
func Items(dst []json.RawMessage, array json.RawMessage) (all []json.RawMessage, ok bool) {
	if len(array) == 0 || array[0] != '[' {
		return dst, false
	}
	for at := Blank(array, 1); array[at] != ']'; at = Blank(array, at) {
		end := ValueEnd(array, at)
		dst = append(dst, array[at:end:end])
		at = end
	}
	return dst, true
}

// Listed joins items to a JSON array.
func Listed(items ...json.RawMessage) json.RawMessage {
	text := json.RawMessage{'['}
	for i, item := range items {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(text, item...)
	}
	return append(text, ']')
}

// Unquote returns the text of a JSON string.
func Unquote(raw json.RawMessage) (text string, ok bool) {
	if len(raw) == 0 || raw[0] != '"' {
		return "", false
	}
	if bytes.IndexByte(raw, '\\') < 0 {
		return string(raw[1 : len(raw)-1]), true
	}
	var escaped string // It moves to the heap, so it is declared only here.
	err := json.Unmarshal(raw, &escaped)
	return escaped, err == nil
}

// Unquoted returns a number or a date as it is written, without the quotes that it may have.
func Unquoted(raw json.RawMessage) string {
	if text, quoted := Unquote(raw); quoted {
		return text
	}
	return string(raw)
}

// Marshal is json.Marshal of what cannot fail; the JSON of a map is in the order of its keys.
func Marshal(v any) json.RawMessage {
	raw, err := json.Marshal(v)
	if err != nil {
		panic(fmt.Sprintf("history: marshal %v: %v", v, err))
	}
	return raw
}

// Null returns the null of JSON.
func Null() json.RawMessage { return json.RawMessage("null") }

// IsNull reports whether a value is null, or missing.
func IsNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// SameJSON reports whether two values are equal but for spaces and the order of fields.
func SameJSON(a, b json.RawMessage) bool {
	if bytes.Equal(a, b) {
		return true
	}
	var x, y any
	return json.Unmarshal(a, &x) == nil && json.Unmarshal(b, &y) == nil && reflect.DeepEqual(x, y)
}

// IsZero reports whether a value is what a struct holds in a field that was never set.
func IsZero(value json.RawMessage) bool {
	return IsNull(value) || string(value) == `""` || string(value) == "false" || string(value) == "0"
}
