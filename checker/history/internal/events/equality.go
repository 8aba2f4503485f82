package events

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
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
// keeps only the last occurrence, so a read that returns an account twice could pass. fields are
// the names that json will match in any case, because it decodes them into a struct.
func CheckNames(line int, value []byte, fields ...string) error {
	if bytes.IndexByte(value, '{') < 0 {
		return nil
	}
	names := make([][]byte, 0, 16) // Those of the open objects.
	starts := make([]int, 0, 4)    // Where each open object begins in names.
	for at := 0; at < len(value); at++ {
		switch c := value[at]; {
		case c == '{':
			starts = append(starts, len(names))
		case c == '"':
			text := value[at:stringEnd(value, at+1)]
			at = SkipBlank(value, at+len(text)) - 1
			if bytes.HasPrefix(value[at+1:], []byte{':'}) {
				names = append(names, folded(unescaped(text), fields))
			}
		case c == '}' && len(starts) > 0:
			start := starts[len(starts)-1]
			slices.SortFunc(names[start:], bytes.Compare)
			for i := start + 1; i < len(names); i++ {
				if bytes.Equal(names[i-1], names[i]) {
					return Errorf(line, "two keys of a map in the value both count as %s: log distinct keys, "+
						"unless the store returned both, which is its bug", Quoted(string(names[i])))
				}
			}
			names, starts = names[:start], starts[:len(starts)-1]
		}
	}
	return nil
}

// folded returns a name in lower case if it is one of the fields.
func folded(name []byte, fields []string) []byte {
	if slices.ContainsFunc(fields, func(f string) bool { return strings.EqualFold(f, string(name)) }) {
		return bytes.ToLower(name)
	}
	return name
}

// unescaped returns the content of a JSON string. It allocates only if there is an escape.
func unescaped(text []byte) []byte {
	if bytes.IndexByte(text, '\\') < 0 {
		return bytes.Trim(text, `"`)
	}
	return []byte(Unquoted(text))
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
