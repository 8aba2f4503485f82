package mc

// The frontier and the predecessors grow in blocks, so that nothing is copied and the garbage
// collector never scans a pointer-free block.
const (
	blockLog    = 12
	blockStates = 1 << blockLog
)

// A frontier is a list of states. Workers fill it concurrently at disjoint indices, and read it
// only in a later phase.
type frontier[S any] struct {
	blocks [][]S
	free   [][]S
	n      int
}

func (f *frontier[S]) at(i int) *S { return &f.blocks[i>>blockLog][i%blockStates] }

// extend makes room for n more states.
func (f *frontier[S]) extend(n int) {
	f.n += n
	for len(f.blocks)*blockStates < f.n {
		if last := len(f.free) - 1; last >= 0 {
			f.blocks = append(f.blocks, f.free[last])
			f.free = f.free[:last]
			continue
		}
		f.blocks = append(f.blocks, make([]S, blockStates))
	}
}

// release hands the blocks before the one that holds index i to another frontier for reuse.
func (f *frontier[S]) release(i int, to *frontier[S]) {
	for b := i>>blockLog - 1; b >= 0 && f.blocks[b] != nil; b-- {
		clear(f.blocks[b]) // drops the states' references
		to.free = append(to.free, f.blocks[b])
		f.blocks[b] = nil
	}
}

func (f *frontier[S]) reset() {
	for _, b := range f.blocks {
		if b != nil {
			clear(b)
			f.free = append(f.free, b)
		}
	}
	f.blocks, f.n = f.blocks[:0], 0
}

// capacity returns the number of states that fit in the allocated blocks.
func (f *frontier[S]) capacity() int {
	n := len(f.free)
	for _, b := range f.blocks {
		if b != nil {
			n++
		}
	}
	return n * blockStates
}

// predecessors records, by state number, the state and action through which each state was first
// reached. The parent of an initial state is its index in Init.
type predecessors struct {
	parents [][]uint32
	actions [][]uint16
}

// extend makes room for n states in total.
func (w *predecessors) extend(n uint64) {
	for uint64(len(w.parents))*blockStates < n {
		w.parents = append(w.parents, make([]uint32, blockStates))
		w.actions = append(w.actions, make([]uint16, blockStates))
	}
}

func (w *predecessors) at(i uint64) (parent uint32, action int) {
	return w.parents[i>>blockLog][i%blockStates], int(w.actions[i>>blockLog][i%blockStates])
}

func (w *predecessors) put(i uint64, e edge) {
	w.parents[i>>blockLog][i%blockStates] = e.parent
	w.actions[i>>blockLog][i%blockStates] = e.action
}

func (w *predecessors) bytes() uint64 { return uint64(len(w.parents)) * blockStates * 6 }
