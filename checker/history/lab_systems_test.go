package history_test

import (
	"cmp"
	"math/rand/v2"
	"slices"

	"github.com/anishathalye/porcupine"
)

// A command is the input of a system. Its value is unique and positive.
type command struct {
	writes     bool
	key, value int
}

// timedOut is the output that the model of a system accepts in every state.
const timedOut = "timed out"

// A system is a sequential specification, from which a test derives a model and histories.
type system struct {
	initial any
	apply   func(state any, c command) (next, output any)
}

// revisionStore returns its revision in each response, as etcd does.
func revisionStore() system {
	return system{versionedValue{}, func(state any, c command) (any, any) {
		if !c.writes {
			return state, state
		}
		revision := state.(versionedValue).version + 1
		return versionedValue{c.value, revision}, revision
	}}
}

// swapRegister returns the old value to a write. It has few values, so its states recur.
func swapRegister() system {
	return system{0, func(state any, c command) (any, any) {
		if !c.writes {
			return state, state
		}
		return c.key, state
	}}
}

func fifoQueue() system {
	return system{"", func(state any, c command) (any, any) {
		queue := []rune(state.(string))
		if c.writes {
			return string(append(queue, rune(c.value))), nil
		}
		head := min(1, len(queue))
		return string(queue[head:]), string(queue[:head])
	}}
}

const mapKeys = 20

// unpartitionedMap has all its keys in one state.
func unpartitionedMap(keys int) system {
	return system{[mapKeys]int{}, func(state any, c command) (any, any) {
		values := state.([mapKeys]int)
		if !c.writes {
			return state, values[c.key%keys]
		}
		values[c.key%keys] = c.value
		return values, nil
	}}
}

func (s system) model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return s.initial },
		Step: func(state, input, output any) (bool, any) {
			next, want := s.apply(state, input.(command))
			return output == timedOut || output == want, next
		},
	}
}

// run returns n operations in the order of their effects. One at or after index staleAt has the
// right effect, but responds from an old state. wrong is its index, or -1.
func (s system) run(seed uint64, n, clients, staleAt int) (ops []porcupine.Operation, wrong int) {
	rng, now := rand.New(rand.NewPCG(seed, 7)), make([]int64, clients)
	effect := map[any]int64{} // By input.
	for i := range n {
		client := slices.Index(now, slices.Min(now))
		call, input := now[client]+1+rng.Int64N(10), command{rng.IntN(5) < 2, rng.IntN(mapKeys), i + 1}
		effect[input] = call + rng.Int64N(10)
		now[client] = effect[input] + rng.Int64N(10)
		ops = append(ops,
			porcupine.Operation{ClientId: client, Input: input, Call: call, Return: now[client]})
	}
	slices.SortStableFunc(ops, func(a, b porcupine.Operation) int {
		return cmp.Compare(effect[a.Input], effect[b.Input])
	})
	states, wrong := []any{s.initial}, -1
	for i := range ops {
		next, output := s.apply(states[i], ops[i].Input.(command))
		_, stale := s.apply(states[max(0, i-3*clients)], ops[i].Input.(command))
		if i >= staleAt && wrong < 0 && stale != output {
			output, wrong = stale, i
		}
		ops[i].Output, states = output, append(states, next)
	}
	return ops, wrong
}
