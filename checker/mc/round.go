package mc

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"
)

// Sizes, tuned on two cores with the models of package specs. The breadth-first search expands each
// level (the frontier: all states at one depth) in rounds, to limit how many successors are
// buffered. A round is split into chunks, a worker's unit of work. A worker's recent fingerprints
// fit in its L2 cache.
const (
	roundStates = 1 << 14
	chunkStates = 1 << 8
	recentLen   = 1 << 14
)

// An edge identifies a transition by its source state's number and the index of the action taken.
type edge struct {
	parent uint32
	action uint16
}

// A hashedState is a state with its fingerprint.
type hashedState[S any] struct {
	fp    fingerprint
	state S
}

// A candidate is a successor that may be new, and the edge that leads to it.
type candidate[S any] struct {
	hashedState[S]
	edge edge
}

// shardEntry holds the data needed to insert a candidate. The entries of one shard are contiguous.
type shardEntry struct {
	fp    fingerprint
	index uint32
}

// A tally holds the counts that a chunk adds to the report.
type tally struct {
	generated uint64
	orbit     Orbit
}

// A chunk is a range of the frontier and its successors, in frontier order.
type chunk[S, A any] struct {
	first, last int // indexes into the current level
	candidates  []candidate[S]
	byShard     []shardEntry // shard i's entries are byShard[starts[i]:starts[i+1]]
	starts      [shards + 1]uint32
	fresh       []byte // by candidate: 1 if its state is new, else 0
	n           int    // fresh candidates
	offset      int    // index of its first new state within the round
	tally       tally
	found       []found
	err         error
}

func (c *chunk[S, A]) reset() {
	clear(c.candidates) // drops the states' references
	c.candidates = c.candidates[:0]
	c.n, c.tally, c.err = 0, tally{}, nil
	clear(c.found)
}

// add builds a candidate in place, because a copy would cost 2% of the run time.
func (c *chunk[S, A]) add(f fingerprint, s S, e edge) {
	n := len(c.candidates)
	if n == cap(c.candidates) {
		c.candidates = slices.Grow(c.candidates, 1)
	}
	c.candidates = c.candidates[:n+1]
	to := &c.candidates[n]
	to.fp, to.state, to.edge = f, s, e
}

func (c *chunk[S, A]) bytes() uint64 {
	return uint64(cap(c.candidates))*uint64(unsafe.Sizeof(candidate[S]{})) +
		uint64(cap(c.fresh)) + uint64(cap(c.byShard))*uint64(unsafe.Sizeof(shardEntry{}))
}

// partition groups the candidates by shard with a stable counting sort.
func (c *chunk[S, A]) partition() {
	n := len(c.candidates)
	if cap(c.fresh) < n {
		c.fresh = make([]byte, cap(c.candidates))
		c.byShard = make([]shardEntry, cap(c.candidates))
	}
	c.fresh, c.byShard = c.fresh[:n], c.byShard[:n]
	var at [shards + 1]uint32
	for i := range c.candidates {
		at[c.candidates[i].fp.shardOf()+1]++
	}
	for i := range shards {
		at[i+1] += at[i]
	}
	c.starts = at
	for i := range c.candidates {
		f := c.candidates[i].fp
		k := f.shardOf()
		c.byShard[at[k]] = shardEntry{f, uint32(i)}
		at[k]++
	}
}

// A worker is the scratch space of a goroutine.
type worker[S, A any] struct {
	actions []A
	next    []S // the successor for each action
	key     []byte
	recent  recent
	warm    uint64 // sums shard.touch's results, so the compiler keeps its prefetching loads
	hashed  bool   // some key was longer than exactBytes
}

// recent is a direct-mapped cache of the fingerprints that a worker has seen.
type recent struct{ his, los []uint64 }

func newRecent(words bool) recent {
	r := recent{his: make([]uint64, recentLen)}
	if !words {
		r.los = make([]uint64, recentLen)
	}
	return r
}

// has reports whether f is cached, and caches it. A worker takes chunks in frontier order, so a
// cache hit is always a duplicate of an earlier candidate, and dropping it cannot change the order
// of new states. The assignment of chunks to workers is nondeterministic, however, so the cycle
// proviso must not consult this cache.
func (r *recent) has(f fingerprint) bool {
	i := f.hi >> 32 % recentLen
	if r.his[i] == f.hi && (r.los == nil || r.los[i] == f.lo) {
		return true
	}
	r.his[i] = f.hi
	if r.los != nil {
		r.los[i] = f.lo
	}
	return false
}

func (r *recent) bytes() uint64 { return 8 * uint64(len(r.his)+len(r.los)) }

// fingerprint returns the fingerprint of the key of s.
func (e *explorer[S, A]) fingerprint(w *worker[S, A], s S) fingerprint {
	if e.words != nil {
		return wordFingerprint(e.words.WordKey(s))
	}
	w.key = e.m.AppendKey(w.key[:0], s)
	f, exact := newFingerprint(w.key)
	if !exact {
		w.hashed = true
	}
	return f
}

// parallel calls task once for each i in [0, n), on all workers. If the model exits a worker's
// goroutine, as t.Fatal does, parallel also exits the caller's goroutine, because the search would
// otherwise miss states.
func (e *explorer[S, A]) parallel(n int, task func(w *worker[S, A], i int)) {
	var at atomic.Int64
	run := func(w *worker[S, A]) {
		for i := int(at.Add(1)) - 1; i < n; i = int(at.Add(1)) - 1 {
			task(w, i)
		}
	}
	var wg sync.WaitGroup
	var ended atomic.Bool
	for i := 1; i < min(n, len(e.workers)); i++ {
		wg.Go(func() {
			returned := false
			defer func() { ended.CompareAndSwap(false, !returned) }()
			run(&e.workers[i])
			returned = true
		})
	}
	run(&e.workers[0])
	wg.Wait()
	if ended.Load() {
		runtime.Goexit()
	}
}

// round expands the next roundStates states of the current level, or all that remain.
func (e *explorer[S, A]) round() {
	e.listUndecided()
	n := 0
	for end := min(e.pos+roundStates, e.level.n); e.pos < end; n++ {
		e.chunks[n].first, e.chunks[n].last = e.pos, min(e.pos+chunkStates, end)
		e.pos = e.chunks[n].last
	}
	cs := e.chunks[:n]
	e.parallel(n, func(w *worker[S, A], i int) { e.expand(w, &cs[i]) })
	for i := range cs {
		if cs[i].err != nil {
			e.err = cs[i].err
			return
		}
	}
	e.level.release(e.pos, &e.next)
	e.addNew(cs)
	e.advance()
}

// listUndecided lists the properties that this round must check: those for which no counterexample
// or witness has been found yet.
func (e *explorer[S, A]) listUndecided() {
	e.states, e.steps = e.states[:0], e.steps[:0]
	for p := range e.ps {
		switch {
		case e.results[p].ok: // an earlier round has decided it
		case e.ps[p].Kind == AlwaysStep:
			e.steps = append(e.steps, p)
		default:
			e.states = append(e.states, p)
		}
	}
}

// expand lists the successors of a chunk that may be new.
func (e *explorer[S, A]) expand(w *worker[S, A], c *chunk[S, A]) {
	c.reset()
	for i := c.first; i < c.last; i++ {
		s := e.level.at(i).state
		w.actions = e.m.Actions(s, w.actions[:0])
		all := len(w.actions)
		if all > MaxActions {
			c.err = fmt.Errorf("%w: %d in one state, at most %d", ErrActions, all, MaxActions)
			return
		}
		n := all
		if e.ample != nil {
			n = e.ample.Ample(s, w.actions)
		}
		mayCycle := n < all && !e.anyAdvances(s, w.actions[:n])
		foundNew := e.successors(w, c, i, 0, n, mayCycle)
		if mayCycle && !foundNew {
			e.successors(w, c, i, n, all, false)
			n = all
		}
		c.tally.generated += uint64(n)
		if e.orbit != nil {
			c.tally.orbit.Generated += e.orbit.OrbitSize(s) * uint64(n)
		}
	}
	c.partition()
}

// anyAdvances reports whether one of the actions is known to lie on no cycle.
func (e *explorer[S, A]) anyAdvances(s S, actions []A) bool {
	return e.advancer != nil &&
		slices.ContainsFunc(actions, func(a A) bool { return e.advancer.Advances(s, a) })
}

// successors applies actions [first, end) to state i of the level. It drops self-loops and
// successors that this worker has seen recently, which are the majority. If probe is set, it
// reports whether any successor was unvisited before this round.
func (e *explorer[S, A]) successors(
	w *worker[S, A], c *chunk[S, A], i, first, end int, probe bool,
) (foundNew bool) {
	from, parent := e.level.at(i), uint32(e.base)+uint32(i)
	s, actions := from.state, w.actions[first:end]
	next := w.next[:0]
	for _, a := range actions {
		next = append(next, e.m.Next(s, a))
	}
	w.next = next
	for _, p := range e.steps {
		if c.found[p].ok {
			continue
		}
		if k, err := e.ps[p].firstFailingStep(s, actions, next); err != nil {
			c.found[p] = found{ok: true, at: uint64(parent), action: first + k, err: err}
		}
	}
	for k, t := range next {
		var f fingerprint
		if e.words != nil { // inlined, because calling fingerprint would cost 5% of the run time
			f = wordFingerprint(e.words.WordKey(t))
		} else {
			f = e.fingerprint(w, t)
		}
		if probe && !foundNew {
			foundNew = !e.seen.has(f)
		}
		if f != from.fp && !w.recent.has(f) {
			c.add(f, t, edge{parent, uint16(first + k)})
		}
	}
	return foundNew
}

// addNew inserts the candidates of the chunks into the visited set. It appends the new states to
// the next level in candidate order, checks them, and updates the report.
func (e *explorer[S, A]) addNew(cs []chunk[S, A]) {
	e.parallel(shards, func(w *worker[S, A], i int) {
		s := &e.seen.shards[i]
		for k := range cs {
			c := &cs[k]
			for _, l := range c.byShard[c.starts[i]:c.starts[i+1]] {
				w.warm += s.touch(l.fp)
			}
		}
		for k := range cs {
			c := &cs[k]
			for _, l := range c.byShard[c.starts[i]:c.starts[i+1]] {
				var fresh byte
				if s.insert(l.fp) {
					fresh = 1
				}
				c.fresh[l.index] = fresh
			}
		}
	})
	sum := 0
	for k := range cs {
		cs[k].n = bytes.Count(cs[k].fresh, []byte{1})
		cs[k].offset = sum
		sum += cs[k].n
	}
	firstNew, distinct := e.next.n, e.report.Distinct
	e.next.extend(sum)
	e.predecessors.extend(distinct + uint64(sum))
	e.parallel(len(cs), func(_ *worker[S, A], k int) {
		c := &cs[k]
		n := c.offset
		for j, fresh := range c.fresh {
			if fresh == 1 {
				*e.next.at(firstNew + n) = c.candidates[j].hashedState
				e.predecessors.put(distinct+uint64(n), c.candidates[j].edge)
				e.checkState(c, c.candidates[j].state, distinct+uint64(n))
				n++
			}
		}
	})
	e.report.Distinct += uint64(sum)
	for k := range cs {
		e.accumulate(&cs[k])
	}
}

// checkState evaluates the undecided state properties on a new state.
func (e *explorer[S, A]) checkState(c *chunk[S, A], s S, number uint64) {
	for _, p := range e.states {
		switch {
		case c.found[p].ok: // the chunk keeps its first finding
		case e.ps[p].Kind == Sometimes:
			if e.ps[p].Goal(s) {
				c.found[p] = found{ok: true, at: number}
			}
		default:
			if err := e.ps[p].Check(s); err != nil {
				c.found[p] = found{ok: true, at: number, err: err}
			}
		}
	}
	if e.orbit != nil {
		c.tally.orbit.Distinct += e.orbit.OrbitSize(s)
	}
}

// accumulate adds a chunk to the report. Chunks arrive in order, so the first finding has the
// lowest state number.
func (e *explorer[S, A]) accumulate(c *chunk[S, A]) {
	r, t := &e.report, &c.tally
	r.Generated += t.generated
	if e.orbit != nil {
		r.Orbit.Distinct += t.orbit.Distinct
		r.Orbit.Generated += t.orbit.Generated
	}
	for p := range c.found {
		if c.found[p].ok && !e.results[p].ok {
			e.results[p] = c.found[p]
		}
	}
}
