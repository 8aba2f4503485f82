package reader

import (
	"cmp"
	"strings"
	"unicode/utf8"

	"paxoscommit/checker/history/internal/events"
)

// Unless the user selects UTF-8, spreadsheets in most countries save CSV as Windows-1252.

// windows has the characters of Windows-1252 from 0x80 to 0x9f, and undefined has the unassigned
// ones. Higher bytes equal their Unicode code points.
var windows = []rune("€\u0081‚ƒ„…†‡ˆ‰Š‹Œ\u008dŽ\u008f\u0090‘’“”•–—˜™š›œ\u009džŸ")

const undefined = "\u0081\u008d\u008f\u0090\u009d"

// cellText decodes and trims a cell. Distinct cells stay distinct, even if they are not valid
// UTF-8.
func cellText(cell string) string {
	if !utf8.ValidString(cell) {
		var b strings.Builder
		for _, c := range []byte(cell) {
			if c >= 0x80 && c < 0xa0 {
				b.WriteRune(windows[c-0x80])
			} else {
				b.WriteRune(rune(c))
			}
		}
		cell = b.String()
	}
	return strings.TrimSpace(cell)
}

// encoded records the encoding of a cell. All cells must agree, because the same bytes can be one
// character of UTF-8 or two of Windows-1252.
func (p *parser) encoded(line int, cell string) error {
	const wrong = "not UTF-8: save it as CSV UTF-8"
	switch valid := utf8.ValidString(cell); {
	case !valid && strings.ContainsAny(cellText(cell), undefined):
		return events.Errorf(line, wrong)
	case !valid:
		p.file.windows1252 = cmp.Or(p.file.windows1252, line)
	case len(cell) > utf8.RuneCountInString(cell):
		p.table.isUTF8 = true
	}
	if p.file.windows1252 > 0 && p.table.isUTF8 {
		return events.Errorf(p.file.windows1252, wrong)
	}
	return nil
}
