package simcmd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"paxoscommit/internal/cli"
)

// sizes returns the number of runs by dimension and size. It omits the roles that no run had, and
// is empty for parts of versions that did not count sizes.
func (r *fuzzResult) sizes() map[string]map[int]uint64 {
	sizes := map[string]map[int]uint64{}
	for dimension, counts := range r.report.Sizes.All {
		if slices.Max(counts[1:]) == 0 {
			continue
		}
		sizes[dimension] = map[int]uint64{}
		for size, runs := range counts {
			if runs > 0 {
				sizes[dimension][size] = runs
			}
		}
	}
	return sizes
}

// writeSizes writes how many runs had each small size, how many were larger, and the largest size.
func (r *fuzzResult) writeSizes(b *bytes.Buffer) {
	const row = "  %-14s %10v %10v %10v %10v %10v %10v %8v\n"
	sizes := r.sizes()
	if len(sizes) > 0 {
		fmt.Fprintf(b, "\n"+row, "size of runs", 1, 2, 3, 4, 5, "more", "largest")
	}
	for dimension, n := range r.report.Sizes.All {
		if sizes[dimension] == nil {
			continue
		}
		more := uint64(0)
		for _, runs := range n[6:] {
			more += runs
		}
		largest := fmt.Sprint(slices.Max(slices.Collect(maps.Keys(sizes[dimension]))))
		if dimension == "transactions" && n[len(n)-1] > 0 {
			largest += "+"
		}
		fmt.Fprintf(b, row, dimension, cli.Comma(n[1]), cli.Comma(n[2]), cli.Comma(n[3]),
			cli.Comma(n[4]), cli.Comma(n[5]), cli.Comma(more), largest)
	}
}
