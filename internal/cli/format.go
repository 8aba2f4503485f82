package cli

import (
	"encoding/json"
	"fmt"
	"io"
)

// WriteJSON writes an object as one line of JSON, without HTML escaping.
func WriteJSON(w io.Writer, object any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(object)
}

// Comma formats a number with thousands separators: 1,234,567.
func Comma[N int | uint64](n N) string {
	s := fmt.Sprint(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Plural formats a count with its noun: 1 step, 2 steps.
func Plural[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Comma(n) + " " + noun
}
