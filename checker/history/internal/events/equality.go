package events

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// escapes matches a surrogate pair, an unpaired surrogate, or the start of any other escape.
var escapes = regexp.MustCompile(`\\u(?i:d[89ab]\w\w)\\u(?i:d[c-f]\w\w)|\\u(?i:d[89a-f]\w\w)|\\.`)

// mark precedes the digits of an unpaired surrogate. Unicode reserves this noncharacter for a
// program's own use. A backslash would hide the bug of a store that escapes a value twice.
const mark = "\ufdd0"

// Lossless returns JSON in which each unpaired surrogate has become a mark and its digits. Package
// json decodes all of them as U+FFFD, so different keys and values would become equal. Python
// writes one for each byte that is not UTF-8.
func Lossless(raw []byte) []byte {
	if !bytes.Contains(raw, []byte(`\ud`)) && !bytes.Contains(raw, []byte(`\uD`)) {
		return raw
	}
	return escapes.ReplaceAllFunc(raw, func(escape []byte) []byte {
		if len(escape) != len(`\ud800`) {
			return escape
		}
		return append([]byte(mark), bytes.ToLower(escape[len(`\u`):])...)
	})
}

// spellBytes replaces each byte that is not UTF-8 as Lossless does in a log from Python.
func spellBytes(text string) string {
	if utf8.ValidString(text) {
		return text
	}
	var spelled strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 {
			fmt.Fprintf(&spelled, mark+"dc%02x", text[0])
		} else {
			spelled.WriteRune(r)
		}
		text = text[size:]
	}
	return spelled.String()
}

// CheckNames returns an error if an object in the value of a line repeats a name. Package json
// keeps only the last occurrence, so a read that returns an account twice could pass.
func CheckNames(line int, value []byte) error {
	if bytes.IndexByte(value, '{') < 0 {
		return nil
	}
	value = Lossless(value)
	if jsontext.Value(value).IsValid() { // Unlike a new Decoder, it allocates nothing.
		return nil
	}
	err := jsontext.NewDecoder(bytes.NewReader(value), jsontext.AllowInvalidUTF8(true)).SkipValue()
	invalid, ok := errors.AsType[*jsontext.SyntacticError](err)
	if !ok || !errors.Is(err, jsontext.ErrDuplicateName) {
		return nil // The model describes any other defect.
	}
	return Errorf(line, "an object in the value has the name %s twice: fix the store or its logger",
		Quoted(invalid.JSONPointer.LastToken()))
}

// Canonical returns the same text for all encodings of a JSON value, regardless of white space,
// escapes and field order. The caller chooses the form of each number. ok is false if the value is
// not JSON.
func Canonical(raw json.RawMessage, number func(json.Number) json.Number) (text string, ok bool) {
	in := json.NewDecoder(bytes.NewReader(Lossless(raw)))
	in.UseNumber()
	var tree any
	if in.Decode(&tree) != nil {
		return "", false
	}
	return string(Marshal(mapNumbers(tree, number))), true
}

func mapNumbers(tree any, number func(json.Number) json.Number) any {
	switch t := tree.(type) {
	case []any:
		for i := range t {
			t[i] = mapNumbers(t[i], number)
		}
	case map[string]any:
		for name := range t {
			t[name] = mapNumbers(t[name], number)
		}
	case json.Number:
		return number(t)
	}
	return tree
}

// SameJSON reports whether two values are encodings of one value. 1 equals 1.0, and integers keep
// all their digits.
func SameJSON(a, b json.RawMessage) bool {
	if isSame := bytes.Equal(a, b); isSame || (isPlainScalar(a) && isPlainScalar(b)) {
		return isSame
	}
	x, ok1 := Canonical(a, decimal)
	y, ok2 := Canonical(b, decimal)
	return ok1 && ok2 && x == y
}

// isPlainScalar reports whether a value is a string without escapes, or a natural number.
func isPlainScalar(raw json.RawMessage) bool {
	if bytes.HasPrefix(raw, []byte{'"'}) {
		return bytes.IndexByte(raw, '\\') < 0
	}
	return len(bytes.TrimLeft(raw, "0123456789")) == 0
}

// decimal writes a number without an exponent or trailing zeros.
func decimal(n json.Number) json.Number {
	f, err := n.Float64()
	switch {
	case err != nil, math.Abs(f) >= 1<<53 && !strings.ContainsAny(string(n), ".eE"):
		return n
	case f == 0: // Also -0.
		return "0"
	default:
		return json.Number(strconv.FormatFloat(f, 'f', -1, 64))
	}
}
