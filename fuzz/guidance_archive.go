package fuzz

import "slices"

// A path determines a run: the number from which it is drawn, and the forks at which its random
// choices change. So a run that the archive has chosen can be repeated without the archive.
type path struct {
	root  uint64
	forks []fork // ordered by step; never modified
}

// A fork reseeds the random choices after a number of steps.
type fork struct {
	step int
	seed uint64
}

// maxStates bounds the memory of an archive.
const maxStates = 4096

// An archive holds the abstract states that a sequence of runs has reached.
type archive struct {
	index  map[uint64]int // into states
	states []archived
}

// archived is a state, and a run that is in it after a number of steps.
type archived struct {
	path
	step   int
	visits int // runs that have reached the state or branched from it
	quota  int // the visits that it deserves
}

func (a *archive) clear() {
	clear(a.index)
	a.states = a.states[:0]
}

// visit records that a run has reached a state. The archive keeps the shortest path, which is the
// cheapest to replay and has the most faults left.
func (a *archive) visit(state uint64, quota int, p path, step int) {
	i, ok := a.index[state]
	if !ok {
		if len(a.states) == maxStates {
			return
		}
		if a.index == nil {
			a.index = map[uint64]int{}
		}
		i = len(a.states)
		a.index[state], a.states = i, append(a.states, archived{path: p, step: step, quota: quota})
	}
	s := &a.states[i]
	s.visits++
	if step < s.step {
		s.path, s.step = p, step
	}
}

// branch returns a new path through a rare state: the least visited of some random ones, for its
// quota. It returns false if even that state has had its quota, as happens in a simple protocol.
func (a *archive) branch(seed uint64) (path, bool) {
	const candidates = 32
	var best *archived
	for k := range min(candidates, 2*len(a.states)) {
		s := &a.states[digest(uint64(k), seed)>>32*uint64(len(a.states))>>32]
		if best == nil || (s.visits+2)*best.quota < (best.visits+2)*s.quota {
			best = s
		}
	}
	if best == nil || best.visits >= best.quota {
		return path{}, false
	}
	best.visits++
	return path{best.root, append(slices.Clip(best.forks), fork{best.step, seed})}, true
}
