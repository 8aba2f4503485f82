package workloads

import (
	"bytes"
	"encoding/json"
	"iter"
	"strconv"
	"strings"

	"paxoscommit/checker/history/internal/events"
)

// values numbers the values of a history from 0, in the order in which they first appear.
type values struct {
	integers map[int64]int32 // Most values are integers, which need no text.
	others   map[string]int32
	size     int32
}

// number returns the number of a value, and whether the value is new.
func (v *values) number(value json.RawMessage) (n int32, added bool) {
	if i, err := strconv.ParseInt(string(value), 10, 64); err == nil {
		return numbered(&v.integers, i, &v.size)
	}
	return numbered(&v.others, canonical(value), &v.size)
}

func numbered[K comparable](numbers *map[K]int32, key K, size *int32) (n int32, added bool) {
	if n, known := (*numbers)[key]; known {
		return n, false
	}
	if *numbers == nil {
		*numbers = map[K]int32{}
	}
	(*numbers)[key] = *size
	*size++
	return *size - 1, true
}

// A named is a value in a message. Its text is looked up only when the message is formatted.
type named struct {
	in *values
	n  int32
}

func (v *values) text(n int) named { return named{v, int32(n)} }

// String returns the value as JSON.
func (v named) String() string {
	for i, number := range v.in.integers {
		if number == v.n {
			return strconv.FormatInt(i, 10)
		}
	}
	for text, number := range v.in.others {
		if number == v.n {
			return shown(json.RawMessage(text))
		}
	}
	return "?"
}

// lineSeparators is how U+2028 and U+2029 begin in UTF-8. Package json escapes both.
const lineSeparators = "\xe2\x80"

// canonical returns the same text for all encodings of a value, regardless of escapes and field
// order. Numbers are unchanged, so 1 and 1.0 differ.
func canonical(value json.RawMessage) string {
	if isNull(value) {
		return "null"
	}
	if !bytes.ContainsAny(value, `\{[ `) && !bytes.Contains(value, []byte(lineSeparators)) {
		return string(value)
	}
	if text, ok := events.Canonical(value, func(n json.Number) json.Number { return n }); ok {
		return text
	}
	return string(value)
}

// same reports whether two values are equal.
func same(a, b json.RawMessage) bool {
	return bytes.Equal(a, b) || canonical(a) == canonical(b)
}

func isNull(value json.RawMessage) bool { return len(value) == 0 || string(value) == "null" }

// shown formats a value for a message, and clips a long one.
func shown(value json.RawMessage) string {
	const most = 60
	if isNull(value) {
		return "null"
	}
	if len(value) <= most {
		return string(value)
	}
	return strings.ToValidUTF8(string(value[:most]), "") + "..."
}

// itemsOf yields the items of a JSON array, or the names and the values of an object in turn. It
// yields nothing for other values.
func itemsOf(value json.RawMessage) iter.Seq[json.RawMessage] {
	return func(yield func(json.RawMessage) bool) {
		if len(value) == 0 || value[0] != '[' && value[0] != '{' {
			return
		}
		for at := events.SkipBlank(value, 1); value[at] != ']' && value[at] != '}'; {
			end := events.ValueEnd(value, at)
			if !yield(value[at:end]) {
				return
			}
			at = events.SkipBlank(value, end)
			if value[at] == ':' {
				at = events.SkipBlank(value, at+1)
			}
		}
	}
}

// field returns a field of an object, or nil. A name that came from EDN has a leading colon.
func field(object json.RawMessage, name string) json.RawMessage {
	if len(object) == 0 || object[0] != '{' {
		return nil
	}
	isName, found := false, false
	for item := range itemsOf(object) {
		if isName = !isName; !isName && found {
			return item
		}
		found = isName && strings.TrimPrefix(events.Unquoted(item), ":") == name
	}
	return nil
}

// integer parses an integer.
func integer(value json.RawMessage) (n int64, ok bool) {
	n, err := strconv.ParseInt(string(value), 10, 64)
	return n, err == nil
}

// shownBeside is shown, but skips to where a value differs from another, if that would be cut off.
func shownBeside(value, other json.RawMessage) string {
	const context = 20
	at := events.CommonPrefix(string(value), string(other))
	if at <= 2*context {
		return shown(value)
	}
	return "..." + strings.ToValidUTF8(shown(value[at-context:]), "")
}
