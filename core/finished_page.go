package core

import "slices"

// finishedPage is the part of a Finished for an interval of origins and epochs.
type finishedPage struct {
	marks []TxID // sorted; one per origin and epoch: every ID up to its Seq is finished
	above []span // sorted: spans that begin after a gap
}

// maxPageLen is the number of marks and spans above which a page is split.
const maxPageLen = 2048

// span is the range of IDs of one origin and epoch from first to sequence number last, inclusive.
type span struct {
	first TxID
	last  uint32
}

// end returns the last ID as a number that orders IDs.
func (s *span) end() uint64 { return uint64(s.first.source())<<32 | uint64(s.last) }

// mark returns the position in marks of an origin and epoch, and whether it is present. mark and
// beyond run for every message, so their binary searches are inlined by hand.
func (p *finishedPage) mark(source uint32) (int, bool) {
	i, end := 0, len(p.marks)
	for i < end {
		mid := int(uint(i+end) / 2)
		at := p.marks[mid].source()
		if at == source {
			return mid, true
		}
		if at < source {
			i = mid + 1
		} else {
			end = mid
		}
	}
	return i, false
}

// low returns the low-water mark of tx's origin and epoch.
func (p *finishedPage) low(tx TxID) uint32 {
	if i, ok := p.mark(tx.source()); ok {
		return p.marks[i].Seq
	}
	return 0
}

// beyond returns the position in above of the first span that does not end below tx, and whether
// tx is in it.
func (p *finishedPage) beyond(tx TxID) (int, bool) {
	i, end := 0, len(p.above)
	for i < end {
		if mid := int(uint(i+end) / 2); p.above[mid].end() < tx.Word() {
			i = mid + 1
		} else {
			end = mid
		}
	}
	return i, i < len(p.above) && p.above[i].first.Word() <= tx.Word()
}

// addAbove adds a span above a gap, and merges it with adjacent spans. It never fills a gap,
// because the transaction there may be open.
func (p *finishedPage) addAbove(s span) {
	before := s.first
	before.Seq--
	from, _ := p.beyond(before)
	to := from
	for ; to < len(p.above) && p.above[to].first.Word() <= s.end()+1; to++ {
		if p.above[to].first.Seq < s.first.Seq {
			s.first = p.above[to].first
		}
		s.last = max(s.last, p.above[to].last)
	}
	p.above = slices.Replace(p.above, from, to, s)
}

// raise moves the mark of tx's origin and epoch up to tx. i and found are the results of
// p.mark(tx.source()).
func (p *finishedPage) raise(i int, found bool, tx TxID) {
	if i == len(p.marks) {
		p.marks = append(p.marks, tx)
	} else if !found {
		p.marks = slices.Insert(p.marks, i, tx)
	}
	mark := &p.marks[i]
	mark.Seq = tx.Seq
	if len(p.above) == 0 {
		return
	}
	// The mark absorbs the spans that it has reached.
	from, _ := p.beyond(TxID{Origin: tx.Origin, Epoch: tx.Epoch})
	to := from
	for ; to < len(p.above) && p.above[to].first.source() == tx.source(); to++ {
		if p.above[to].first.Seq-1 > mark.Seq {
			break
		}
		mark.Seq = max(mark.Seq, p.above[to].last) // mutant X20 lets the mark decrease
	}
	if to > from {
		p.above = slices.Delete(p.above, from, to)
	}
}

func (p *finishedPage) len() int { return len(p.marks) + len(p.above) }

// below returns the numbers of marks and spans that precede an origin and epoch.
func (p *finishedPage) below(source uint32) (marks, spans int) {
	marks, _ = p.mark(source)
	spans, _ = p.beyond(TxID{Origin: uint16(source >> 16), Epoch: uint16(source)})
	return marks, spans
}

// middle returns an origin and epoch at which cut leaves neither half empty. A page with only one
// has none: a mark and its spans stay together, because the mark must absorb them.
func (p *finishedPage) middle() (source uint32, ok bool) {
	var median uint32
	if len(p.marks) > len(p.above) {
		median = p.marks[len(p.marks)/2].source()
	} else {
		median = p.above[len(p.above)/2].first.source()
	}
	for _, source := range [...]uint32{median, median + 1} { // the median may be the first
		if marks, spans := p.below(source); 0 < marks+spans && marks+spans < p.len() {
			return source, true
		}
	}
	return 0, false
}

// cut removes everything from an origin and epoch on, and returns it. It copies the lower half too,
// which would otherwise keep the memory of both.
func (p *finishedPage) cut(source uint32) (upper finishedPage) {
	marks, spans := p.below(source)
	upper = finishedPage{slices.Clone(p.marks[marks:]), slices.Clone(p.above[spans:])}
	*p = finishedPage{slices.Clone(p.marks[:marks]), slices.Clone(p.above[:spans])}
	return upper
}
