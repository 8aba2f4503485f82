package reader

import (
	"encoding/json"
	"slices"

	"paxoscommit/checker/history/internal/events"
)

// A survey has what the completions of a file spell out, and so what a blank cannot mean. Rows are
// surveyed before they are decoded.
type survey struct {
	kinds       [len(operationNames)]spelling
	confirming  []*column // The columns that report some success. See blankUse.confirms.
	result      *column   // It has the value of some read.
	declared    *column   // According to a header or --map it may answer a cas, even without cells.
	losses      bool      // Some row reports a lost response.
	silentWrite bool      // Some write has no outcome, although it cannot answer no.
	wroteDash   bool      // Some operation writes a dash.
	locks       lockNames
}

// A spelling is what the survey knows about one kind of operation.
type spelling struct {
	denied bool // Some row spells the answer no: a missing key, or a failed comparison.
	bare   bool // Some row has a result, but no outcome.

	// servedAndDenied is denied without the rows whose only outcome is false, which may be timeouts.
	servedAndDenied bool

	// presumedYes is the line of a row that was taken for a success, or 0. In a stream, evidence can
	// arrive after a row that it concerns has been decoded.
	presumedYes int
}

func (s *survey) kind(f string) *spelling { return &s.kinds[operations[f]] }

// note adds a row that completes the operation f.
func (s *survey) note(r *row, f string) {
	s.locks.note(r, f)
	worst, kind := blank, s.kind(f)
	filled := 0
	for _, c := range r.cells {
		c.noteReply(f)
		o := r.spelledIn(c, f)
		worst = max(worst, o)
		if o > blank {
			filled++
		}
		s.losses = s.losses || o == indeterminate
		if o == succeeded && !c.confirms[f] {
			s.confirm(c.column, f)
		}
		if o == succeeded && f == "release" && c.isStatus && !c.isOutcomeWord() {
			c.hasUnlockCode = true
		}
	}
	s.wroteDash = s.wroteDash || r.writes(f, dash)
	s.silentWrite = s.silentWrite || (worst == blank && isWrite(f) && !isConditional(f))
	switch c := r.content(f); {
	case c.column != nil:
		kind.bare = kind.bare || (worst == blank && (isQuery(f) || !events.IsZero(c.value)))
		if isRead(f) {
			s.result = c.column
		}
	case isRead(f):
		kind.denied = kind.denied || worst == succeeded || worst == notFound
	case isConditional(f) && (worst == denied || worst == mismatch):
		kind.denied = true
		kind.servedAndDenied = kind.servedAndDenied || filled > 1 || worst == mismatch
		s.reopenNegative(f)
	case f == "acquire" && worst <= succeeded: // The result of a refusal may name the holder.
		s.noteToken(firstOf(r.cells, cell.isFencingToken))
	}
}

// noteToken adds the result of a try-lock that suggests its success, or the zero cell.
func (s *survey) noteToken(c cell) {
	if c.column == nil {
		return
	}
	c.hasToken = c.hasToken || !c.isOutcomeWord()
	if !c.confirms["acquire"] {
		s.confirm(c.column, "acquire")
	}
}

// reopenNegative questions the blanks of a stream that were taken for the answer no of f.
func (s *survey) reopenNegative(f string) {
	for _, c := range s.confirming {
		for _, g := range c.groups {
			if g.f == f && g.taken == blankAsNo {
				c.reopen(answerPart, f, g.line)
			}
		}
	}
}

// isValue reports whether a cell of a request log holds a value. A dash does if it was written.
func (s *survey) isValue(value json.RawMessage) bool {
	return !isBlank(value) || (s.wroteDash && string(value) == dash)
}

// writes reports whether the operation f of a row stores the given value in a register.
func (r *row) writes(f, value string) bool {
	if next := r.get(roleNew); f == "cas" && next != nil {
		return string(next) == value
	}
	if f == "cas" && isPair(r.get(roleValue), r.get(roleOld)) {
		pair, _ := events.Items(nil, r.get(roleValue))
		return string(pair[1]) == value
	}
	return (f == "write" || f == "cas") && string(r.get(roleValue)) == value
}

// isFencingToken reports whether a cell of a try-lock is a result that suggests its success.
func (c cell) isFencingToken() bool {
	return c.isResult() && outcomeOfFlag(c.value) != blank && !mayRefuse("acquire", c.value) &&
		!slices.Contains(sentinels[:], string(c.value)) && !mentionsFailure(c.value, true)
}

// isOutcomeWord reports whether a cell is a word such as true or OK. A number is none, because a
// lease such as 250 looks like an HTTP code.
func (c cell) isOutcomeWord() bool {
	return outcomeOfWord(events.Unquoted(c.value)) != unrecognized
}

// spelledIn returns the outcome of the operation f that a cell spells out, or blank.
func (r *row) spelledIn(c cell, f string) outcome {
	switch {
	case c.role < roleOutput:
		return blank
	case c.role == roleSwapped && string(c.value) == "true" && string(r.get(roleValue)) == "false" &&
		r.isCertain(events.OK): // Only such an event needs the column, so others may lack it.
		return blank
	case c.role == roleOutput && c.value[0] == '{',
		c.isResult() && isConditional(f) && string(c.value) == "true":
		return succeeded
	}
	if o, relevant := r.outcomeIn(c, f); relevant {
		return o
	}
	return blank
}

// confirm records the first success of an operation f that a column reports.
func (s *survey) confirm(c *column, f string) {
	isFirst := c.confirms == nil
	if isFirst {
		if len(s.confirming) == maxUsedCells {
			return
		}
		c.confirms = map[string]bool{}
		s.confirming = append(s.confirming, c)
	}
	c.confirms[f] = true
	if line := s.kind(f).presumedYes; line > 0 && c.answers(f) {
		c.reopen(answerPart, f, line)
	} else if line > 0 {
		c.reopen(statusPart, f, line)
	}
	if isFirst || f == "write" { // Only these change what the column is expected to report.
		s.reopenUnconfirmed(c)
	}
}

// reopenUnconfirmed questions the presumed successes of a stream's operations that a column never
// confirms, once it turns out to be their status.
func (s *survey) reopenUnconfirmed(c *column) {
	for i, kind := range s.kinds {
		if kind.presumedYes == 0 {
			continue
		}
		if f := firstWord(operationNames[i]); !c.confirms[f] && s.expects(c, f) {
			c.reopen(statusPart, f, kind.presumedYes)
		}
	}
}

// expects reports whether a confirming column would report a success of the operation f. It may
// confirm no f only because none has succeeded.
func (s *survey) expects(c *column, f string) bool {
	switch {
	case c.confirms[f]:
		return true
	case s.kind(f).bare:
		return false
	case c.role == roleStatus:
		return true
	default:
		return c.role == roleOK && c.confirms["write"] && (!isRead(f) || s.kind(f).denied)
	}
}

// answers reports whether a column tells whether the condition of a cas or a try-lock held, as
// opposed to whether its request was served.
func (c *column) answers(f string) bool {
	switch {
	case !isConditional(f):
		return false
	case c.role == roleOK:
		return c.confirms == nil || (len(c.confirms) == 1 && c.confirms[f])
	case c.role == roleResult, c.role == roleOutput:
		return !c.confirms["read"] && c.children == nil
	default:
		return c.role == roleSwapped && f == "cas"
	}
}

// holdsContent reports whether a cell is a place for the value that the operation f returns.
func (c cell) holdsContent(f string) bool {
	return (c.role == roleValue && isRead(f)) ||
		(c.isResult() && !c.isStatus && (isRead(f) || isQuery(f)))
}

// content returns the cell with the value that the operation f returned, or the zero cell.
func (r *row) content(f string) cell {
	return firstOf(r.cells, func(c cell) bool { return c.holdsContent(f) && !isBlank(c.value) })
}

// omitsContent reports whether a row has not even a null for the value that f returned.
func (r *row) omitsContent(f string) bool {
	return !slices.ContainsFunc(r.cells, func(c cell) bool {
		return c.holdsContent(f) || c.role == roleFound
	})
}
