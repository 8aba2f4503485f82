package harness

import (
	"regexp"
	"slices"
	"strings"
)

// listEntry matches a struct in a list or a map of a body, unless it contains another struct. No
// string in a body has one of these separators: see package body.
var listEntry = regexp.MustCompile(`[\[,:]\{[^{}\n]*\}`)

// omitZeroFields shortens the entries in the text of a step. A log entry has fields for each kind
// of command, so most are zero. The other fields of a body stay, because granted=false is an event.
func omitZeroFields(text string) string {
	return listEntry.ReplaceAllStringFunc(text, func(entry string) string {
		before, fields, _ := strings.Cut(strings.TrimSuffix(entry, "}"), "{")
		kept := slices.DeleteFunc(strings.Split(fields, " "), isZeroField)
		return before + "{" + strings.Join(kept, " ") + "}"
	})
}

func isZeroField(field string) bool {
	_, value, _ := strings.Cut(field, "=")
	return slices.Contains([]string{"0", "false", `""`, "nil", "[]", "none", "c0.0"}, value)
}
