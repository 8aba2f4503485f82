package events

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// MicroOpName returns the canonical name of a micro-operation: "r", "w" or "append". It returns ""
// for any other word.
func MicroOpName(word json.RawMessage) string {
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

// IsMicroOps reports whether a value is a list of a transaction's micro-operations.
func IsMicroOps(value json.RawMessage) bool {
	ops, _ := Items(nil, value)
	if len(ops) == 0 {
		return false
	}
	items, _ := Items(nil, ops[0])
	return len(items) == 3 && MicroOpName(items[0]) != "" || len(items) == 2 &&
		MicroOpName(items[0]) == "r"
}

// KeyName returns the name of a register, key or account: a string, or the digits of an integer.
func KeyName(raw json.RawMessage) (text string, ok bool) {
	if text, ok = Unquote(raw); ok {
		return text, true
	}
	n, err := strconv.ParseInt(string(raw), 10, 64)
	return strconv.FormatInt(n, 10), err == nil
}

// IsSeparator reports whether c is white space or a comma.
func IsSeparator(c byte) bool { return c <= ' ' || c == ',' }

// SkipBlank returns the first offset from at that is not a separator.
func SkipBlank(text []byte, at int) int {
	for at < len(text) && IsSeparator(text[at]) {
		at++
	}
	return at
}

// WordEnd returns the end offset of a number, a word, or an EDN keyword or symbol.
func WordEnd(text []byte, at int) int {
	for ; at < len(text); at++ {
		switch text[at] {
		case ' ', ',', '\n', '\t', '\r', '\f', '{', '}', '[', ']', '(', ')', '"', ';':
			return at
		}
	}
	return at
}

// stringEnd returns the offset after the closing quote. at is the offset after the opening one.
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

// ValueEnd returns the end offset of the value that starts at offset at, or len(text) if the value
// is incomplete. It tracks only brackets and strings, so the value may be JSON or EDN, and need not
// be valid.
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
		case '\\': // An EDN character.
			at = WordEnd(text, at+2)
		case ';':
			at = LineEnd(text, at)
			continue
		case '#': // A tag or a set prefixes the value. But ##Inf and #'a are values themselves.
			next := text[min(at+1, len(text)-1)]
			at = WordEnd(text, at+1)
			if next != '#' && next != '\'' {
				continue
			}
		default:
			if IsSeparator(text[at]) {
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

// LineEnd returns the offset of the next line feed, or len(text).
func LineEnd(text []byte, at int) int {
	if end := bytes.IndexByte(text[at:], '\n'); end >= 0 {
		return at + end
	}
	return len(text)
}

// Items appends the elements of a JSON array to dst. ok is false if the value is not an array.
func Items(dst []json.RawMessage, array json.RawMessage) (all []json.RawMessage, ok bool) {
	if len(array) == 0 || array[0] != '[' {
		return dst, false
	}
	for at := SkipBlank(array, 1); array[at] != ']'; at = SkipBlank(array, at) {
		end := ValueEnd(array, at)
		dst = append(dst, array[at:end:end])
		at = end
	}
	return dst, true
}

// JoinArray joins items into a JSON array.
func JoinArray(items ...json.RawMessage) json.RawMessage {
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
	var escaped string // Declared late, because it escapes to the heap.
	err := json.Unmarshal(raw, &escaped)
	if strings.Contains(escaped, "\ufffd") {
		err = json.Unmarshal(Lossless(raw), &escaped)
	}
	return escaped, err == nil
}

// Unquoted returns the text of a value, without quotes if it is a string.
func Unquoted(raw json.RawMessage) string {
	if text, quoted := Unquote(raw); quoted {
		return text
	}
	return string(raw)
}

// encode is json.Marshal without the escapes for HTML, because reports show the result.
func encode(v any) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), err
}

// Marshal encodes a value that cannot fail to encode. Map keys are sorted.
func Marshal(v any) json.RawMessage {
	raw, err := encode(v)
	if err != nil {
		panic(fmt.Sprintf("history: marshal %v: %v", v, err))
	}
	return raw
}

// Null returns JSON null.
func Null() json.RawMessage { return json.RawMessage("null") }

// IsNull reports whether a value is null, or missing.
func IsNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// IsZero reports whether a value is the JSON of an unset struct field.
func IsZero(value json.RawMessage) bool {
	switch string(value) {
	case `""`, "false", "0", "0.0":
		return true
	default:
		return IsNull(value)
	}
}
