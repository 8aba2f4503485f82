// Package printable makes a user's text safe for a terminal and for XML.
package printable

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Escape replaces control characters, other invisible characters and invalid UTF-8 with Go's
// escapes, such as \x1b. It keeps line feeds and tabs, which only lay out a message.
func Escape(text string) string {
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		if !utf8.ValidString(char) || !strconv.IsGraphic(r) && r != '\n' && r != '\t' {
			char = strings.Trim(strconv.Quote(char), `"`)
		}
		b.WriteString(char)
		text = text[size:]
	}
	return b.String()
}
