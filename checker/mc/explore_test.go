package mc

import (
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// line is the graph 0 -> 1 -> ... -> n-1.
func line(n int) *graph {
	g := &graph{init: []int{0}, edges: make([][]int, n)}
	for i := range n - 1 {
		g.edges[i] = []int{i + 1}
	}
	return g
}

// check explores a model and requires that the model and its properties are valid.
func check(t *testing.T, m Model[int, int], o Options, ps ...Property[int, int]) Report[int, int] {
	t.Helper()
	r, err := Explore(m, ps, o)
	require.NoError(t, err)
	return r
}

func TestCompleteSearchWithoutPropertiesHolds(t *testing.T) {
	r := check(t, line(5), Options{})
	require.Equal(t, Holds, r.Verdict)
	require.Equal(t, 5, r.Depth)
	require.Equal(t, NoLimit, r.Limit)
}

func TestModelWithoutInitialStatesHasNoStates(t *testing.T) {
	r := check(t, &graph{}, Options{}, Property[int, int]{
		Name: "p", Kind: Sometimes, Goal: func(int) bool { return true },
	})
	require.Equal(t, Violated, r.Verdict)
	require.Zero(t, r.Distinct)
}

func TestInitialStateCanViolate(t *testing.T) {
	r := check(t, line(3), Options{}, Property[int, int]{
		Name: "p", Kind: Always, Check: func(int) error { return errBad },
	})
	require.Equal(t, Violated, r.Verdict)
	require.Empty(t, r.Results[0].Trace.Steps)
	require.Equal(t, 0, r.Results[0].Trace.Init)
}

func TestSometimesFailsIfUnreachable(t *testing.T) {
	r := check(t, line(9), Options{}, Property[int, int]{
		Name: "beyond the end", Kind: Sometimes, Goal: func(s int) bool { return s == 9 },
	})
	require.True(t, r.Complete)
	require.Equal(t, Violated, r.Verdict)
	require.Nil(t, r.Results[0].Trace)
}

func TestExplorationStopsAtFirstViolation(t *testing.T) {
	at := func(bad int) func(int) error { return never(func(s int) bool { return s == bad }) }
	ps := []Property[int, int]{
		{Name: "not 5", Kind: Always, Check: at(5)},
		{Name: "not 7", Kind: Always, Check: at(7)},
	}
	r := check(t, line(100), Options{}, ps...)
	require.Equal(t, Violated, r.Verdict)
	require.Equal(t, uint64(6), r.Distinct)
	require.Equal(t, Unknown, r.Results[1].Verdict)
	require.Equal(t, []int{1, 2, 3, 4, 5}, r.Results[0].Trace.Actions())

	r = check(t, line(100), Options{Continue: true}, ps...)
	require.Equal(t, uint64(100), r.Distinct)
	require.Equal(t, Violated, r.Results[1].Verdict)
}

func TestIdleWorkersTakeNothingFromTheMemoryLimit(t *testing.T) {
	needed := check(t, line(100), Options{Workers: 1}).Bytes
	require.True(t, check(t, line(100), Options{Workers: 64, MaxBytes: 2 * needed}).Complete)
}

func TestLimitsMakeVerdictUnknown(t *testing.T) {
	holds := Property[int, int]{Name: "p", Kind: Always, Check: func(int) error { return nil }}
	for _, test := range []struct {
		name  string
		o     Options
		limit Limit
	}{
		{"states", Options{MaxStates: 50}, LimitStates},
		{"bytes", Options{MaxBytes: 1}, LimitBytes},
		{"depth", Options{MaxDepth: 50}, LimitDepth},
		{"progress", Options{Progress: func(p Progress) bool { return p.Depth == 50 }}, Stopped},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, ps := range [][]Property[int, int]{nil, {holds}} {
				r := check(t, line(100), test.o, ps...)
				require.Equal(t, Unknown, r.Verdict)
				require.Equal(t, test.limit, r.Limit)
				require.False(t, r.Complete)
				require.Positive(t, r.Queue)
			}
		})
	}
}

func TestLimitThatIsNotReachedChangesNothing(t *testing.T) {
	r := check(t, line(100), Options{MaxDepth: 101, MaxStates: 101})
	require.Equal(t, Holds, r.Verdict)
	require.True(t, r.Complete)
}

func TestGoalWithinLimitHolds(t *testing.T) {
	r := check(t, line(100), Options{MaxDepth: 50}, Property[int, int]{
		Name: "p", Kind: Sometimes, Goal: func(s int) bool { return s == 30 },
	})
	require.Equal(t, Holds, r.Verdict)
	require.False(t, r.Complete)
}

func TestProgressGrowsToReport(t *testing.T) {
	var seen []Progress
	r := check(t, line(100), Options{Progress: func(p Progress) bool {
		seen = append(seen, p)
		return false
	}})
	require.Len(t, seen, 101) // the last round finds nothing new
	for i, p := range seen[:100] {
		require.Equal(t, i+1, p.Depth)
		require.Equal(t, uint64(i+1), p.Generated)
	}
	require.Equal(t, seen[100], r.Progress)
}

// worded is a graph with word keys.
type worded struct{ *graph }

func (worded) KeyIsWord() bool { return true }

func (worded) WordKey(s int) uint64 { return uint64(s) }

func (worded) AppendKey([]byte, int) []byte { panic("AppendKey called despite WordKey") }

func TestWordKeysAreEquivalentToByteKeys(t *testing.T) {
	g := randomGraph(rand.New(rand.NewPCG(9, 9)), 5000, 3, 400)
	want := check(t, g, Options{})
	got := check(t, worded{g}, Options{})
	want.Bytes, want.VisitedBytes, got.Bytes, got.VisitedBytes = 0, 0, 0, 0 // depend on the keys
	require.Equal(t, want.Stats, got.Stats)
}

func TestPropertiesNeedTheFieldsOfTheirKind(t *testing.T) {
	goal := func(int) bool { return true }
	for _, p := range []Property[int, int]{
		{Name: "no kind"},
		{Name: "no check", Kind: Always},
		{Name: "goal for check", Kind: Always, Goal: goal},
		{
			Name: "steps of states", Kind: Sometimes, Goal: goal,
			Steps: func(int, []int) bool { return true },
		},
		{Name: "kind of the future", Kind: Sometimes + 1, Goal: goal},
	} {
		_, err := Explore(Model[int, int](line(3)), []Property[int, int]{p}, Options{})
		require.ErrorIs(t, err, ErrProperty, p.Name)
		require.ErrorContains(t, err, p.Name)
	}
}

func TestStateWithTooManyActionsIsAnError(t *testing.T) {
	g := &graph{init: []int{0}, edges: [][]int{make([]int, MaxActions)}}
	require.Equal(t, uint64(MaxActions+1), check(t, g, Options{}).Generated)
	g.edges[0] = append(g.edges[0], 0)
	_, err := Explore(Model[int, int](g), nil, Options{})
	require.ErrorIs(t, err, ErrActions)
}

func TestChecksRunOncePerStateAndStep(t *testing.T) {
	g := randomGraph(rand.New(rand.NewPCG(5, 5)), 2000, 4, 300)
	var states, steps uint64
	r := check(t, g, Options{Workers: 1},
		Property[int, int]{Name: "p", Kind: Always, Check: func(int) error {
			states++
			return nil
		}},
		Property[int, int]{Name: "q", Kind: AlwaysStep, Step: func(int, int, int) error {
			steps++
			return nil
		}})
	require.Equal(t, r.Distinct, states)
	require.Equal(t, r.Generated-uint64(len(g.init)), steps)
}

func TestFindingsAreResultsAsText(t *testing.T) {
	r := check(t, line(3), Options{}, Property[int, int]{
		Name: "p", Kind: Sometimes, Goal: func(s int) bool { return s == 2 },
	})
	require.Equal(t, []Finding{
		{Property: "p", Kind: Sometimes, Verdict: Holds, Actions: []string{"1", "2"}},
	}, r.Findings())
}

func TestNamesOfVerdictsKindsAndLimits(t *testing.T) {
	require.Equal(t, "unknown", Unknown.String())
	require.Equal(t, "holds", Holds.String())
	require.Equal(t, "violated", Violated.String())
	require.Equal(t, "bytes", LimitBytes.String())
}

// quitter exits the goroutine of the first worker other than the caller of Explore, as t.Fatal
// does.
type quitter struct {
	*graph
	caller string
	quit   chan struct{}
}

func (q *quitter) Next(s, a int) int {
	var stack [32]byte // starts with the goroutine ID
	runtime.Stack(stack[:], false)
	switch me := string(stack[:]); {
	case s == 0: // alone in its round, so the caller expands it
		q.caller = me
	case me != q.caller:
		close(q.quit)
		runtime.Goexit()
	default:
		<-q.quit
	}
	return a
}

// If the worker's states were silently lost, Explore could report that all properties hold.
func TestWorkerGoexitPropagatesToCaller(t *testing.T) {
	g := &graph{init: []int{0}, edges: make([][]int, 10*chunkStates)}
	for s := range g.edges {
		g.edges[0] = append(g.edges[0], s)
		g.edges[s] = append(g.edges[s], s)
	}
	returned := false
	done := make(chan struct{})
	go func() {
		defer close(done)
		_, _ = Explore(&quitter{graph: g, quit: make(chan struct{})}, nil, Options{Workers: 2})
		returned = true
	}()
	<-done
	require.False(t, returned)
}
