package search

import (
	"math/bits"
	"slices"
	"strconv"
)

// A cell represents a string by a polynomial hash of its bytes, so the hash after an append can be
// computed without the string. Two strings of n bytes collide with a probability of n/2^61.
const (
	textPrime = 1<<61 - 1
	textBase  = 0x9e3779b97f4a7c1 // Any large number below textPrime.

	// EmptyText is the hash of the empty string.
	EmptyText int64 = 2
)

func textTimes(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	return bits.Rem64(high, low, textPrime)
}

// textSum returns the hash of a string, and its shift: hash(a+text) = hash(a)*shift + sum.
func textSum(text string) (sum, shift uint64) {
	shift = 1
	for i := range len(text) {
		sum = textTimes((sum+uint64(text[i])+1)%textPrime, textBase)
		shift = textTimes(shift, textBase)
	}
	return sum, shift
}

// Text returns the cell value of a string. Like that of every non-integer, it ends in the bits 10.
func Text(text string) int64 {
	sum, _ := textSum(text)
	return int64(sum)<<2 | EmptyText
}

// AppendText returns the program that appends a string to a cell.
func AppendText(cell int32, text string) Program {
	sum, shift := textSum(text)
	return Program{
		Propose.On(cell, EmptyText), Shift.On(cell, int64(shift)), Attach.On(cell, int64(sum)),
	}
}

// KeepExtendedWrites protects indeterminate writes on registers that are appended to. NewHistory
// drops a write whose value no operation reads, but an append may have extended that value. A no-op
// instruction keeps the write.
func KeepExtendedWrites(ops []Operation) {
	appended := map[int32]bool{}
	for _, o := range ops {
		if slices.ContainsFunc(o.Program, func(in Instruction) bool { return in.Code == Attach }) {
			appended[o.Program[0].Cell] = true
		}
	}
	for i := range ops {
		if o := &ops[i]; o.Open && !o.IsRead() && appended[o.Program[0].Cell] {
			o.Program = append(slices.Clip(o.Program), Shift.On(o.Program[0].Cell, 1))
		}
	}
}

// shifted multiplies the hash of a string by the shift of a suffix. An integer counts as the string
// of its digits.
func shifted(text, shift int64) int64 {
	if shift == 1 {
		return text
	}
	if text&3 == 1 {
		text = Text(strconv.FormatInt(text>>2, 10))
	}
	return int64(textTimes(uint64(text>>2), uint64(shift)))<<2 | EmptyText
}

// attached adds the hash of a suffix to a shifted hash.
func attached(text, sum int64) int64 {
	return int64((uint64(text>>2)+uint64(sum))%textPrime)<<2 | EmptyText
}
