package events

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// A table is a file of comma-separated values, as databases and spreadsheets write it: a row with
// the names of the fields, and then a row for each event or operation.
type table struct {
	names []name
	rows  *csv.Reader
	row   bytes.Reader // The text of the row at hand.
	keyed map[bool]int // The line of a row with a key, and that of one without.

	fewest int  // How many cells the shortest row has.
	widest int  // How long the longest last cell of a row is.
	isUTF8 bool // Some cells have characters that only UTF-8 writes so.
}

// headerRows is how many rows may stand above the names, such as a title.
const headerRows = 10

// begins finds out whether the file is a table, and skips the names. It reports whether there was
// something to skip or to read.
func (p *parser) begins() bool {
	if p.begun {
		return false
	}
	text := p.in.rest()
	first := Blank(text, 0)
	if few := first == len(text) || !isOpen(text[first]) && len(text) < 1<<16 &&
		bytes.Count(text, []byte{'\n'}) < headerRows; few && p.in.more() {
		return true
	}
	p.begun = true
	end := 0
	if first < len(text) && !isOpen(text[first]) {
		p.table, end = p.header(text)
		p.in.skip(end)
	}
	return end > 0
}

// header looks for the names of a table at the beginning of a text, and returns where the rows
// begin.
func (p *parser) header(text []byte) (t *table, end int) {
	for range headerRows {
		next := lineEnd(text, end)
		if next == len(text) {
			break
		}
		for _, comma := range []rune{',', ';', '\t', '|'} {
			r := csv.NewReader(bytes.NewReader(text[end:next]))
			r.Comma, r.TrimLeadingSpace = comma, comma != '\t'
			names, err := r.Read()
			if err != nil || !p.isHeader(names) {
				continue
			}
			t = &table{keyed: map[bool]int{}}
			for _, text := range names {
				t.names = append(t.names, p.named(cellText(text), false))
			}
			t.fewest = len(names)
			t.rows = csv.NewReader(&t.row)
			t.rows.Comma, t.rows.TrimLeadingSpace = comma, r.TrimLeadingSpace
			t.rows.FieldsPerRecord, t.rows.ReuseRecord = -1, true
			return t, next + 1
		}
		end = next + 1
	}
	return nil, 0
}

// isHeader reports whether words are names of fields: one must be that of the operation, and
// another one that of the client, of the type or of a time.
func (p *parser) isHeader(words []string) bool {
	var has [allFields]bool
	for _, word := range words {
		row, _ := spelled(fieldNames[:], word)
		if row < 0 {
			row, _ = spelledTime(word)
		}
		if row >= 0 {
			has[row] = true
		}
	}
	return has[fieldF] && (has[fieldProcess] || has[fieldType] || has[fieldCall])
}

// tableRow reads a row of a table, and returns where it ends.
func (p *parser) tableRow(text []byte) (end int, err error) {
	end = lineEnd(text, 0)
	for bytes.Count(text[:end], []byte{'"'})%2 > 0 && end < len(text) { // A value over several lines.
		end = lineEnd(text, end+1)
	}
	if end == len(text) {
		return 0, errCut
	}
	p.table.row.Reset(text[:end])
	cells, err := p.table.rows.Read()
	if errors.Is(err, io.EOF) {
		return end + 1, nil
	} else if err != nil {
		return 0, p.errorf("not CSV: %v", err)
	}
	all := strings.TrimSpace(strings.Join(cells, ""))
	if all == "" || all == "```" || p.table.isHeader(cells) {
		// Spreadsheets end with empty rows, reports with a fence, and joined tables repeat the names.
		return end + 1, nil
	}
	if len(cells) > len(p.table.names) && strings.Join(cells[len(p.table.names):], "") != "" {
		return 0, p.errorf("this row has %d values, and the table has %d names", len(cells),
			len(p.table.names))
	}
	if len(cells) < p.table.fewest && len(bytes.TrimSpace(text[end:])) == 0 { // Perhaps the last row.
		return 0, fmt.Errorf("this row has %s, and the others have more: %w",
			Counted(len(cells), "value"), errCut)
	}
	p.table.fewest = min(p.table.fewest, len(cells))
	cells = cells[:min(len(cells), len(p.table.names))]
	if err := p.cells(cells); err != nil {
		return 0, err
	}
	if does, _ := Unquote(p.of.of[fieldF]); IsNull(p.of.of[fieldValue]) &&
		!slices.Contains([]string{"read", "dequeue"}, operationName(does)) {
		p.of.of[fieldValue] = nil // What was written is missing. It may have been null, or "".
	}
	if p.of.of[fieldF] == nil && p.of.of[fieldType] == nil {
		return 0, p.unnamed()
	}
	if !p.isRecord(&p.of) {
		return end + 1, p.event(&p.of, FormJSON)
	}
	p.of.text = text[:end]
	hasKey := p.of.of[fieldKey] != nil
	p.table.keyed[hasKey] = p.in.line
	if other := p.table.keyed[!hasKey]; other > 0 {
		return 0, p.errorf("only one of this row and that of line %d has a key", other)
	}
	last := len(cells) - 1
	if name := &p.table.names[last]; p.in.open && end+1 == len(text) && text[end-1] != '"' &&
		name.field.isText() && len(cells[last]) < p.table.widest {
		p.file.cut = name
	}
	p.table.widest = max(p.table.widest, len(cells[last]))
	err = p.record(&p.of)
	var wrong *InputError
	if p.file.cut != nil && errors.As(err, &wrong) {
		wrong.Msg += ": was the file cut off?"
	}
	return end + 1, err
}

// isHeader reports whether a row has the names of the table again.
func (t *table) isHeader(cells []string) bool {
	return slices.EqualFunc(cells, t.names, func(cell string, name name) bool {
		return cellText(cell) == name.is.Text
	})
}

// cells reads the values of a row.
func (p *parser) cells(cells []string) error {
	p.of = fields{said: p.of.said[:0], rest: p.of.rest[:0]}
	for i, cell := range cells {
		name, text := p.table.names[i], cellText(cell)
		if name.field.isText() {
			if err := p.encoded(cell); err != nil {
				return err
			}
		}
		if name.is.maybeKey && text != "" {
			name.is.note(string(Marshal(text)))
			if err := p.apart(name.is); err != nil {
				return err
			}
		}
		if name.field < 0 {
			p.of.rest = append(p.of.rest, rest{name.is, Marshal(text)})
		}
		// An empty cell is null where that means something. Elsewhere there is nothing.
		if name.field < 0 || text == "" && !slices.Contains(nullable[:], name.field) {
			continue
		}
		if damaged.MatchString(text) {
			return p.damaged(name, Quoted(text))
		}
		if name.field == fieldTime || name.as != nil {
			text = p.table.number(text)
		}
		value := cellValue(text)
		if slices.Contains(nullable[:fieldsOfValues], name.field) && slices.Contains(nothing[:], text) {
			value = Null()
		}
		if err := p.set(&p.of, name, value); err != nil {
			return err
		}
	}
	return nil
}

// withComma is a number with a decimal comma, such as 1 000,5 or 1.000,5.
var withComma = regexp.MustCompile(`^[+-]?(\d+|\d{1,3}([. '’\x{a0}\x{202f}]\d{3})+),\d+$`)

// number returns a number with a decimal point. Where people write a comma, spreadsheets separate
// the cells by something else.
func (t *table) number(text string) string {
	if t.rows.Comma == ',' || !withComma.MatchString(text) {
		return text
	}
	whole, fraction, _ := strings.Cut(text, ",")
	return strings.Map(func(c rune) rune {
		if strings.ContainsRune(". '’\u00a0\u202f", c) {
			return -1
		}
		return c
	}, whole) + "." + fraction
}

// apart returns an error if a field that is not known seems to tell keys apart.
func (p *parser) apart(n *FieldName) error {
	if n.other == "" {
		return nil
	}
	return p.errorf("field %q has %s and %s, and could be part of the key: join all parts in one "+
		`field "key"; or call it otherwise, if it is about something else`, Clip(n.Text, ShortText),
		Clip(n.first, shownText), Clip(n.other, shownText))
}

// damaged is the error of a value that a spreadsheet has damaged.
func (p *parser) damaged(name name, value string) error {
	return p.errorf("field %q is %s, which a spreadsheet writes in place of a value: mend that cell",
		Clip(name.is.Text, ShortText), value)
}

// nullable are the fields that can be null. The first ones are about values, and the others tell
// how an operation ended.
var nullable = [...]field{fieldValue, fieldResult, fieldOld, fieldStatus, fieldOK}

const fieldsOfValues = 3

// nothing has what MySQL, Python, Go, JavaScript and R print in a table where there is no value.
var nothing = [...]string{
	"NULL", "null", `\N`, "NaN", "nan", "None", "nil", "<nil>", "undefined", "NA", "N/A",
	"n/a", "<NA>",
}

// errorValue is what a spreadsheet writes for a formula that has failed, also where a program made
// JSON of the table.
var errorValue = regexp.MustCompile(`^"#(N/A|NV|REF!|VALUE!|DIV/0!|NAME\?|NUM!|NULL!)"$`)

// damaged is what spreadsheets of any country write where a formula has failed or a column is too
// narrow, and numbers that they have rounded, as 1.76E+12.
var damaged = regexp.MustCompile(
	`^(#(#+|.*[!?]|\p{Lu}/\p{Lu}.*|NV)|Err:\d+|[+-]?\d([.,]\d{1,5})?E\+\d+)$`)

// cellValue is what JSON would have for the text of a cell.
func cellValue(text string) json.RawMessage {
	row, _ := spelled(yesAndNo[:], text)
	switch {
	case text == "":
		return Null()
	case row >= 0:
		return json.RawMessage(firstWord(yesAndNo[row]))
	case text[0] != '"' && (isOpen(text[0]) || !strings.ContainsAny(text, "eE")) &&
		json.Valid([]byte(text)):
		return json.RawMessage(text) // But 5e10 may be the name of something.
	default:
		return Marshal(text)
	}
}
