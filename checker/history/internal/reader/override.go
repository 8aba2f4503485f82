package reader

import (
	"maps"
	"strings"
)

// A reading is a set of interpretations of a column's cells that no role expresses.
type reading uint8

const (
	readDefinite     reading = 1 << iota // A cell has its definiteOutcome.
	readBlankAsOK                        // See column.blankStatus.
	readWithDistrust                     // See row.distrusted.
)

// An override gives a column another reading when the file is reparsed.
type override struct {
	column  *column // As the first parse left it.
	reading reading
	next    *override
}

// apply prepares a new column of the second parse.
func (o *override) apply(c *column) {
	for ; o != nil; o = o.next {
		if first := o.column; first.name == c.name {
			c.reading |= o.reading
			c.writeErrors, c.confirms = maps.Clone(first.writeErrors), maps.Clone(first.confirms)
		}
	}
}

// rereadWith returns the interpretation in which a column has another reading.
func (c *column) rereadWith(r reading, question string) *Ambiguity {
	return &Ambiguity{Question: question, options: Options{override: &override{c, r, nil}}}
}

// uncheckedOutcomes returns the interpretations that check more operations. The last one combines
// them, because a violation may involve operations that different ones check.
func (f *File) uncheckedOutcomes() (all []*Ambiguity) {
	var questions []string
	var together *override
	for _, c := range f.schema.columns {
		for _, a := range [...]*Ambiguity{c.unclear, c.blankStatus()} {
			if a != nil && len(all) < maxCandidates {
				all, questions = append(all, a), append(questions, a.Question)
				together = &override{c, a.options.override.reading, together}
			}
		}
	}
	if len(all) < 2 {
		return all
	}
	return append(all, &Ambiguity{
		Question: strings.Join(questions, "; and on "), options: Options{override: together},
	})
}
