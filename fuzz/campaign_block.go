package fuzz

import (
	"paxoscommit/checker"
	"paxoscommit/harness"
)

// The runs of a campaign form fixed blocks, and each block has its own archive (see guidance). So a
// run depends only on the seed and its index, however workers and shards divide the campaign.
const (
	blockRuns = 512
	// The first runs of a block only fill the archive, which would have little to offer them.
	unguidedRuns = 64
)

// pathOf returns the path of run i of a campaign. That is cheap if the caller has just executed
// run i-1. Otherwise pathOf may repeat the earlier runs of the block, to rebuild its archive.
func (r *runner) pathOf(i uint64) (path, error) {
	first := i - i%blockRuns
	if i == first || i != r.nextRun {
		r.archive.clear()
		r.nextRun = first
	}
	if i != r.nextRun && !branches(i) {
		return path{root: i}, nil // the next call clears the archive again
	}
	for {
		p := path{root: r.nextRun}
		if branches(r.nextRun) {
			p = r.branch(r.nextRun)
		}
		r.nextRun++
		if r.nextRun == i+1 {
			return p, nil
		}
		if err := r.resetTo(p.root); err != nil {
			return p, err
		}
		if r.plan.guided {
			r.schedule(p, nil)
		}
	}
}

// branches reports whether run i of a campaign starts from a state in the archive. Three in
// eight do; more would cost time, because such runs are long.
func branches(i uint64) bool { return i%blockRuns >= unguidedRuns && i%8 < 3 }

// run executes and checks run i of a campaign, as runPath does.
func (r *runner) run(i uint64, taken func(harness.Action)) (checker.Verdict, error) {
	p, err := r.pathOf(i)
	if err != nil {
		return checker.Unknown, err
	}
	return r.runPath(p, taken)
}
