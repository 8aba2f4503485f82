package events

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The maximum number of characters that a message shows of an operation or a state (LongText), and
// of a name or a value (ShortText).
const (
	LongText  = 240
	ShortText = 40
)

// unprintable reports whether a character can start an escape sequence, break a line, or reorder
// the text around it.
func unprintable(r rune) bool {
	return unicode.IsControl(r) ||
		r > unicode.MaxLatin1 && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// Printable replaces unprintable characters and invalid UTF-8 with U+FFFD.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if unprintable(r) {
			return unicode.ReplacementChar
		}
		return r
	}, s)
}

// Clip returns at most longest characters of s, in printable form.
func Clip(s string, longest int) string {
	runes := []rune(Printable(s[:min(len(s), utf8.UTFMax*(longest+1))]))
	if len(runes) > longest {
		return string(runes[:longest]) + "..."
	}
	return string(runes)
}

// Quoted returns a clipped text in double quotes, for a message.
func Quoted(text string) string {
	text = strings.ToValidUTF8(text[:min(len(text), 8*ShortText)], "?")
	return strconv.Quote(Clip(strings.ReplaceAll(text, "\t", " "), ShortText))
}

// ShellWord quotes an argument of a suggested command, so that a shell passes it on unchanged. An
// argument with unprintable characters takes the $'...' form of bash, zsh and POSIX 2024. An
// argument that is too long to show becomes a placeholder.
func ShellWord(s string) string {
	special := func(r rune) bool {
		return r > unicode.MaxASCII ||
			!unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("_-.,=/:+@", r)
	}
	switch {
	case len(s) > LongText:
		return "'...'"
	case s != "" && s[0] != '=' && !strings.ContainsFunc(s, special):
		return s
	case Printable(s) == s:
		return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
	}
	word := []byte("$'")
	for _, c := range []byte(s) {
		if special(rune(c)) {
			word = fmt.Appendf(word, `\%03o`, c)
		} else {
			word = append(word, c)
		}
	}
	return string(word) + "'"
}

// Plural returns a count with its noun: 1 step, 2 steps.
func Plural(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return strconv.Itoa(n) + " " + noun
}
