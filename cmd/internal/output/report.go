// Package output writes what the testing commands produce: reports as text or JSON, a progress line,
// colored verdicts, and files that never overwrite an earlier result.
package output

import (
	"bytes"
	"fmt"
	"io"

	"paxoscommit/checker"
	"paxoscommit/internal/cli"
)

// A Field is one thing that a sub-command has found. --json prints the value under the key. The
// text has it in a row beside the name. Without a key or a name only the other one has it.
type Field struct {
	key   string
	value any // nil if there is nothing to say
	label string
	text  string // of the row; empty for the value itself
}

// A Report is all that a sub-command has found.
type Report []Field

// OmitZero returns nil for what is empty or 0, and therefore left out.
func OmitZero[T comparable](value T) any {
	if value == *new(T) {
		return nil
	}
	return value
}

// Violation returns the fields of --json that describe a violation.
func Violation(v *checker.Violation) Report {
	if v == nil {
		return nil
	}
	return Report{{key: "property", value: v.Property.String()}, {key: "detail", value: v.Detail}}
}

// Write writes the object of --json, or the text: the headline, the rows, and the rest.
func (r Report) Write(
	w io.Writer, asJSON bool, headline string, rest ...func(*bytes.Buffer),
) error {
	var b bytes.Buffer
	if asJSON {
		separator := "{"
		for _, f := range r {
			if list, ok := f.value.([]string); f.key == "" || f.value == nil || ok && list == nil {
				continue
			}
			fmt.Fprintf(&b, "%s%q:", separator, f.key)
			if err := cli.WriteJSON(&b, f.value); err != nil {
				return err
			}
			b.Truncate(b.Len() - 1) // the end of the line
			separator = ","
		}
		b.WriteString("}\n")
	} else {
		fmt.Fprintf(&b, "%s\n\n", headline)
		r.writeRows(&b)
		for _, more := range rest {
			more(&b)
		}
	}
	_, err := w.Write(b.Bytes())
	return err
}

func (r Report) writeRows(b *bytes.Buffer) {
	for _, f := range r {
		if f.label == "" || f.value == nil {
			continue
		}
		text := f.text
		if text == "" {
			switch v := f.value.(type) {
			case int:
				text = cli.Comma(v)
			case uint64:
				text = cli.Comma(v)
			default:
				text = fmt.Sprint(v)
			}
		}
		fmt.Fprintf(b, "  %-14s %s\n", f.label, text)
	}
}

// Exit returns the error for the exit code of a verdict that was printed. why is the reason if
// the verdict is Unknown, and err is what went wrong in printing.
func Exit(v checker.Verdict, why, err error) error {
	switch {
	case v == checker.Violated:
		return cli.Exit(cli.ExitViolated, err)
	case err != nil || v == checker.Holds:
		return err
	case why != nil:
		why = fmt.Errorf("unknown: %w", why)
	}
	return cli.Exit(cli.ExitUnknown, why)
}

// Both returns a field of the JSON object and of the text. An empty text shows the value itself.
func Both(key string, value any, label, text string) Field { return Field{key, value, label, text} }

// JSON returns a field that only the JSON object has.
func JSON(key string, value any) Field { return Field{key: key, value: value} }

// Text returns a row that only the text has.
func Text(label, text string) Field { return Field{value: "", label: label, text: text} }
