package isolation

import (
	"cmp"
	"fmt"
	"html"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"paxoscommit/checker/history"
)

// A lane is the column of one transaction in a timeline.
type lane struct {
	name string // As in Report.Why.
	txn  *txn
}

// A row is one event of one lane.
type row struct {
	at     int64
	lane   int
	text   string
	marked bool // It explains the anomaly.
}

// rows merges the statements of all lanes in response order. A statement that spans a statement of
// another lane gets two rows: its request and its response.
func rows(s Store, lanes []lane) []row {
	var all []row
	explain := pairs(lanes)
	for i, l := range lanes {
		for _, now := range l.txn.statements {
			text, answer := formatStatement(s, &now)
			r := row{at: now.to, lane: i, marked: marked(explain, &now)}
			if slices.ContainsFunc(lanes, func(other lane) bool {
				return slices.ContainsFunc(other.txn.statements, func(o statement) bool {
					return now.from < o.from && o.to < now.to
				})
			}) {
				r.at, r.text = now.from, text+" ..."
				all = append(all, r)
				text, r.at, r.marked = "...", now.to, false
			}
			r.text = text + answer
			all = append(all, r)
		}
	}
	slices.SortFunc(all, func(a, b row) int { return cmp.Compare(a.at, b.at) })
	return all
}

// formatStatement returns the text of a statement, with the table name abbreviated, and its result.
func formatStatement(s Store, now *statement) (text, answer string) {
	table, isSQL := s.(*table)
	switch {
	case now.word != "":
		text = now.word
	case isSQL && now.write:
		text = table.write("t", now.key, now.value)
	case isSQL:
		text = table.read("t", now.key)
	case now.write:
		text = fmt.Sprintf("write %d to key %d", now.value, now.key)
	default:
		text = fmt.Sprintf("read key %d", now.key)
	}
	switch {
	case now.err != nil:
		return text, ": " + strings.Join(strings.Fields(now.err.Error()), " ")
	case now.word != "" || now.write:
		return text, ""
	case now.value == 0:
		return text, " -> NULL"
	default:
		return text, fmt.Sprintf(" -> %d", now.value)
	}
}

// marked reports whether a statement is in one of the pairs.
func marked(explain [][2]*statement, s *statement) bool {
	return slices.ContainsFunc(explain, func(p [2]*statement) bool {
		return p[0].from == s.from || p[1].from == s.from
	})
}

// pairs returns the conflicts that explain an anomaly: each read with another lane's write to its
// key, whether observed or not. If there are dirty reads, it returns only those.
func pairs(lanes []lane) (all [][2]*statement) {
	var dirty [][2]*statement
	for i, reader := range lanes {
		for r := range reader.txn.statements {
			read := &reader.txn.statements[r]
			if read.word != "" || read.write || wroteBefore(reader, read) {
				continue
			}
			for j, writer := range lanes {
				if i == j {
					continue
				}
				saw, last := writer.txn.writes(read)
				switch {
				case saw != nil && (saw != last || writer.txn.outcome == history.Fail):
					dirty = append(dirty, [2]*statement{read, saw})
				case last != nil:
					all = append(all, [2]*statement{read, last})
				}
			}
		}
	}
	if len(dirty) > 0 {
		return dirty
	}
	return all
}

// writes returns the write of t that a read in another transaction observed, and t's last write to
// the same key.
func (t *txn) writes(read *statement) (saw, last *statement) {
	for i := range t.statements {
		if s := &t.statements[i]; s.write && s.key == read.key {
			last = s
			if s.value == read.value {
				saw = s
			}
		}
	}
	return saw, last
}

// wroteBefore reports whether a read observed only a write by its own transaction.
func wroteBefore(l lane, s *statement) bool {
	return !s.write && slices.ContainsFunc(l.txn.statements, func(o statement) bool {
		return o.write && o.key == s.key && o.to < s.from
	})
}

// longest is the maximum number of characters shown for a statement and its result.
const longest = 60

func clip(text string) string {
	if runes := []rune(text); len(runes) > longest {
		return string(runes[:longest-3]) + "..."
	}
	return text
}

// timeLines formats the lanes side by side. A star marks the conflicting reads and writes.
func timeLines(s Store, lanes []lane) string {
	all := rows(s, lanes)
	width := make([]int, len(lanes))
	for i := range all {
		r := &all[i]
		r.text = clip(r.text)
		if r.marked {
			r.text = "* " + r.text
		} else {
			r.text = "  " + r.text
		}
		width[r.lane] = max(width[r.lane], utf8.RuneCountInString(r.text))
	}
	var b strings.Builder
	line := func(lane int, text string) {
		var out strings.Builder
		for i, w := range width {
			cell := ""
			if i == lane || lane < 0 {
				cell = text
			}
			if lane < 0 {
				cell = "  " + lanes[i].name
			}
			fmt.Fprintf(&out, "%s%s | ", cell, strings.Repeat(" ", w-utf8.RuneCountInString(cell)))
		}
		b.WriteString(strings.TrimRight(out.String(), "| ") + "\n")
	}
	line(-1, "")
	for _, r := range all {
		line(r.lane, r.text)
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// Sizes of the picture.
const (
	laneWidth = 420
	rowHeight = 26
)

// draw writes the lanes as SVG. Time runs downward, and conflicts are red.
func draw(w io.Writer, s Store, lanes []lane, title string, sentences []string) error {
	all := rows(s, lanes)
	var b strings.Builder
	width, bottom := laneWidth*len(lanes)+20, rowHeight*(len(all)+3)
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" `+
		`font-family="monospace" font-size="13">`+"\n", width, bottom+rowHeight*(len(sentences)+1))
	b.WriteString(`<rect width="100%" height="100%" fill="#fff"/>` + "\n")
	text := func(x, y int, style, text string) {
		fmt.Fprintf(&b, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, style, html.EscapeString(text))
	}
	text(10, rowHeight, `font-weight="bold"`, title)
	for i, l := range lanes {
		x := 20 + i*laneWidth
		text(x-5, 2*rowHeight, `font-weight="bold"`, l.name)
		fmt.Fprintf(&b, `<path d="M%d %dV%d" stroke="#888" stroke-width="2"/>`+"\n",
			x, 2*rowHeight+8, bottom-rowHeight/2)
	}
	for i, r := range all {
		x, y, color := 20+r.lane*laneWidth, rowHeight*(i+3), "#222"
		if r.marked {
			color = "#b00020"
		}
		fmt.Fprintf(&b, `<circle cx="%d" cy="%d" r="4" fill="%s"/>`+"\n", x, y-4, color)
		text(x+12, y, fmt.Sprintf(`fill="%s"`, color), clip(r.text))
	}
	for i, sentence := range sentences {
		text(10, bottom+rowHeight*(i+1), "", sentence)
	}
	b.WriteString("</svg>\n")
	_, err := io.WriteString(w, b.String())
	return err
}
