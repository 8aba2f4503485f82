package search

import (
	"fmt"
	"maps"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker/mc"
)

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

type listNode struct {
	text string
	next *listNode
}

type lockedStore struct {
	_    sync.Mutex
	rows []int
}

func TestFootprintIsCloseToTheHeap(t *testing.T) {
	shared := &lockedStore{rows: make([]int, 10_000)}
	for name, step := range map[string]func(before any, i int) any{
		"growing string": func(before any, _ int) any { s, _ := before.(string); return s + "abc" },
		"string that reads keep": func(before any, i int) any {
			if i%2 == 1 {
				return before
			}
			return strings.Repeat("x", 4000)
		},
		"copied map": func(before any, i int) any {
			m := map[int]string{}
			if before != nil {
				m = maps.Clone(before.(map[int]string))
			}
			m[i%100] = fmt.Sprint(i)
			return m
		},
		"copied slice": func(before any, i int) any {
			s, _ := before.([]string)
			return append(slices.Clone(s[max(0, len(s)-200):]), fmt.Sprint(i))
		},
		"persistent list": func(before any, _ int) any {
			next, _ := before.(*listNode)
			return &listNode{strings.Repeat("x", 1000), next}
		},
		"array":             func(_ any, i int) any { return [300]int{i} },
		"store with a lock": func(any, int) any { return &lockedStore{rows: make([]int, 300)} },
		"shared store": func(any, int) any {
			return struct {
				cache *lockedStore
				own   []byte
			}{shared, make([]byte, 2000)}
		},
	} {
		const n = 4000
		var f footprint
		states := append(make([]any, 0, n+1), step(nil, 0))
		empty := liveHeap()
		for i := range n {
			states = append(states, step(states[i], i))
			f.keep(states[i], states[i+1])
		}
		ratio := float64(f.bytes-n*keptBytes) / float64(liveHeap()-empty)
		require.InDelta(t, 0, math.Log2(ratio), 0.6, "%s: the estimate is %.2f of the heap", name, ratio)
		runtime.KeepAlive(states)
	}
}

// concurrentAppends returns a history of ten concurrent appends of 1 KB, and a read that no order
// explains. peak receives the largest live heap of a search.
func concurrentAppends(t *testing.T, peak *int) *History {
	t.Helper()
	calls := 0
	model := porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			if calls++; calls%500 == 0 {
				*peak = max(*peak, liveHeap())
			}
			return input != nil && calls < 30_000, fmt.Sprint(state, input)
		},
	}
	ops := []porcupine.Operation{{Call: 3, Return: 4}}
	for i := range 10 {
		input := strings.Repeat(fmt.Sprint(i), 1000)
		ops = append(ops, porcupine.Operation{Input: input, Call: 1, Return: 2})
	}
	h, err := FromPorcupine(model, ops)
	require.NoError(t, err)
	return h
}

func TestEverySearchOfAUsersModelStopsAtTheMemoryLimit(t *testing.T) {
	const limit, budget = 8 << 20, 10_000_000
	for name, search := range map[string]func(*History) Result{
		"portfolio": func(h *History) Result {
			r := h.Search(budget)
			require.True(t, r.ReachedLimit())
			require.Contains(t, Remedy(r), "smaller states")
			return r
		},
		"direct":    func(h *History) Result { return h.direct(NewMeter(budget)) },
		"porcupine": func(h *History) Result { return h.porcupine(NewMeter(budget)) },
	} {
		peak, empty := 0, liveHeap()
		h := concurrentAppends(t, &peak)
		h.maxBytes = limit
		require.Equal(t, mc.Unknown, search(h).Verdict, name)
		require.Greater(t, peak-empty, limit/4, name)
		require.Less(t, peak-empty, limit*3/2, name)
	}
}

func TestLargerBudgetRaisesTheMemoryLimit(t *testing.T) {
	var h History
	require.Equal(t, h.userBytes(1), h.userBytes(10_000_000))
	require.Greater(t, h.userBytes(20_000_000), h.userBytes(10_000_000))
	require.Positive(t, h.userBytes(math.MaxInt))
}

// Another goroutine may be writing such a map, so the estimate must not depend on its entries.
func TestFootprintIteratesNoMapThatMayBeShared(t *testing.T) {
	type cache struct{ entries map[int]string }
	type locked struct {
		mu      *sync.Mutex
		entries map[int]string
	}
	large := func() map[int]string { return map[int]string{0: strings.Repeat("x", 1<<16)} }
	shared := &cache{large()}
	for name, states := range map[string][2]any{
		"behind a pointer": {shared, shared},
		"in the state":     {*shared, *shared},
		"first use":        {nil, shared},
		"last use":         {shared, shared.entries[0]},
		"beside a lock":    {locked{new(sync.Mutex), large()}, locked{new(sync.Mutex), large()}},
	} {
		var f footprint
		f.keep(states[0], states[1])
		require.Equal(t, name == "last use", f.bytes > 1<<16, name)
	}
}

func TestFootprintReadsNoCacheThatIsLockedElsewhere(t *testing.T) {
	type cache struct {
		entries map[int]string
		order   []string
	}
	shared := &cache{entries: map[int]string{}}
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := range 200_000 {
			shared.entries[i%500], shared.order = "x", append(shared.order[:i%500], "x")
		}
	})
	for range 20_000 {
		var f footprint
		f.keep(shared, shared)
		require.Less(t, f.bytes, 2*keptBytes)
	}
	writer.Wait()
}

func TestValuesOfTheHistoryDoNotCountAgainstTheMemoryLimit(t *testing.T) {
	keepInput := func(_, input, _ any) (bool, any) { return true, input }
	keepOutput := func(_, _, output any) (bool, any) { return true, output }
	var ops []porcupine.Operation
	for i := range int64(50) {
		input, output := strings.Repeat(fmt.Sprint(i), 1<<15), strings.Repeat(fmt.Sprint(-i), 1<<15)
		ops = append(ops, porcupine.Operation{Input: input, Output: output, Call: 2 * i, Return: 2*i + 1})
	}
	for _, step := range []func(_, _, _ any) (bool, any){keepInput, keepOutput} {
		h, err := FromPorcupine(porcupine.Model{Init: func() any { return "" }, Step: step}, ops)
		require.NoError(t, err)
		h.maxBytes = 1 << 18
		require.Equal(t, mc.Holds, newDepthFirst(h).resume(NewMeter(1000), 1000, h.maxBytes).Verdict)
		require.Equal(t, mc.Holds, h.direct(NewMeter(100_000)).Verdict)
	}
}
