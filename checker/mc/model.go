package mc

// A Model is a state machine to be explored. Its methods are called concurrently and must be pure
// functions.
//
// S is the state type, whose values are treated as immutable. A is the action type, which is
// printed with %v.
type Model[S, A any] interface {
	// Init lists the initial states.
	Init() []S
	// Actions appends the actions enabled in s to buf, in a deterministic order. There may be at most
	// [MaxActions].
	Actions(s S, buf []A) []A
	// Next returns the state after a, which is one of Actions(s). It must not modify s.
	Next(s S, a A) S
	// AppendKey appends the identity of s: two states have equal keys if and only if they are equal.
	// For symmetry reduction, append the key of the canonical representative of the orbit of s. The
	// explorer continues from the first state that it found in an orbit, so traces are concrete.
	AppendKey(dst []byte, s S) []byte
}

// An OrbitSizer is a model with symmetry reduction that knows how many states share the key of s.
// The report then includes the counts of the unreduced model.
type OrbitSizer[S any] interface {
	OrbitSize(s S) uint64
}

// A Reducer is a model with partial-order reduction for Always and Sometimes properties. Ample may
// reorder the actions of s, and returns the length of the prefix that must be explored: the ample
// set. Returning all actions is always sound. A proper subset must meet two conditions:
//
//   - Invisibility: no ample action affects a property.
//   - Dependency: no action that depends on an ample action can occur before an ample action does.
//     For example, if rm1 and rm2 write to different logs, the write of rm1 can go first.
//
// The explorer enforces the cycle proviso itself: it expands all actions unless an ample one leads
// to a new state. An AlwaysStep property that does not set Property.Stutters disables the
// reduction, because it must see every transition.
type Reducer[S, A any] interface {
	Ample(s S, actions []A) int
}

// An Advancer is a Reducer that knows of actions that lie on no cycle of states. An ample set with
// such an action cannot postpone the other actions forever, so it needs no cycle proviso.
type Advancer[S, A any] interface {
	// Advances returns true only if no path leads from Next(s, a) back to a state with the key of s.
	Advances(s S, a A) bool
}

// A Holder is a model that uses memory beyond its states. Held returns an estimate in bytes, which
// counts toward Options.MaxBytes.
type Holder interface {
	Held() uint64
}

// A WordKeyer is a model whose keys fit in one word, at least in small configurations. That halves
// the memory of the visited set and speeds up the search.
type WordKeyer[S any] interface {
	// KeyIsWord reports whether WordKey replaces AppendKey in this model.
	KeyIsWord() bool
	// WordKey returns the identity of s, which may be any word except the maximum. A type that embeds
	// a WordKeyer and overrides AppendKey must override WordKey too.
	WordKey(s S) uint64
}

// MaxActions is the maximum number of actions in one state.
const MaxActions = 1<<16 - 1
