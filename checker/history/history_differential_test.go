package history

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"
	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
)

// The differential test simulates a store with injected bugs, writes each history in several
// formats, and compares the verdict on the file with an oracle that never sees a file: porcupine
// under a model of its own, or an exhaustive search for transactions.
// The flag -histories scales it.

// A simOp is an operation of a simulated client.
type simOp struct {
	process, call, ret int
	at                 float64 // Its linearization point; below 0 if it has no effect.
	f, key             string
	end                string // ok, info or fail.
	arg, next, out     any    // A cas goes from arg to next.
	steps              []simStep
}

// A simStep is a read or a write of a transaction.
type simStep struct {
	f          string
	key, value int
	saw        []int
}

func jsonOf(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// simSchedule returns n operations of up to five clients, in the order of their effects.
func simSchedule(r *rand.Rand, n int) (ops []*simOp) {
	clients := 1 + r.IntN(5)
	process, current := []int{0, 1, 2, 3, 4}, make([]*simOp, clients)
	lost, failed := pick(r, 0, .1, .3), pick(r, 0, .1)
	for now, running := 1, 0; len(ops) < n || running > 0; now++ {
		c := r.IntN(clients)
		o := current[c]
		if o == nil {
			if len(ops) < n {
				current[c] = &simOp{process: process[c], call: now}
				ops, running = append(ops, current[c]), running+1
			}
			continue
		}
		o.ret, o.end, current[c], running = now, "ok", nil, running-1
		o.at = float64(o.call) + r.Float64()*float64(o.ret-o.call)
		if x := r.Float64(); x < lost {
			o.end, o.at = "info", pick(r, o.at, o.at+12*r.Float64(), -1)
			process[c] += 5
		} else if x < lost+failed {
			o.end, o.at = "fail", -1
		}
	}
	slices.SortStableFunc(ops, func(a, b *simOp) int { return cmp.Compare(a.at, b.at) })
	return ops
}

// simApply is the sequential specification for one key. ok is false if the operation cannot apply.
func simApply(kind, state string, o *simOp) (next string, out any, ok bool) {
	items, arg := strings.Fields(state), jsonOf(o.arg)
	switch o.f {
	case "write":
		return arg, nil, true
	case "delete":
		return "", nil, true
	case "append":
		return `"` + strings.Trim(state, `"`) + arg[1:], nil, true
	case "cas":
		if cmp.Or(state, "null") == arg {
			return jsonOf(o.next), true, true
		}
		return state, false, true
	case "read":
		if kind == "set" {
			return state, json.RawMessage("[" + strings.Join(items, ",") + "]"), true
		}
		return state, json.RawMessage(cmp.Or(state, "null")), true
	case "add":
		items = slices.Sorted(slices.Values(append(items, arg)))
		return strings.Join(slices.Compact(items), " "), nil, true
	case "remove":
		rest := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return item == arg })
		return strings.Join(rest, " "), nil, len(rest) < len(items)
	case "contains":
		return state, slices.Contains(items, arg), true
	case "enqueue":
		return state + " " + arg, nil, true
	case "dequeue":
		if len(items) == 0 {
			return "", nil, true
		}
		return strings.Join(items[1:], " "), json.RawMessage(items[0]), true
	case "acquire":
		return cmp.Or(state, jsonOf(o.process)), nil, state == ""
	default: // release
		if state != jsonOf(o.process) {
			return state, nil, false
		}
		return "", nil, true
	}
}

// simObjects runs operations on a store that sometimes uses a stale state.
func simObjects(r *rand.Rand, kind string) []*simOp {
	mix := strings.Fields(pick(r, map[string][]string{
		"register": {"read write", "read write cas", "write cas cas", "read read write cas delete"},
		"document": {"read write", "read write cas delete"},
		"text":     {"read append", "read read append write", "read read append append write delete"},
		"set":      {"add read", "add contains", "add remove contains", "add add remove contains read"},
		"queue":    {"enqueue dequeue", "enqueue enqueue dequeue"},
		"mutex":    {"acquire release"},
	}[kind]...))
	unique, keys, bug, count := r.IntN(2) == 0, 1+r.IntN(2), pick(r, 0, .15, .4), 0
	spell := func(n int) any {
		return map[string]any{"text": fmt.Sprint("x", n), "document": map[string]int{"n": n}}[kind]
	}
	value := func(fresh bool) any {
		n := 1 + r.IntN(3)
		if unique && fresh {
			count++
			n = count
		} else if unique {
			n = 1 + r.IntN(max(count, 3))
		}
		if v := spell(n); v != nil {
			return v
		}
		return n
	}
	ops, past := simSchedule(r, 3+r.IntN(12)), map[string][]string{"k0": {""}, "k1": {""}}
	for _, o := range ops {
		o.f, o.key = pick(r, mix...), "k"+strconv.Itoa(r.IntN(keys))
		states := past[o.key]
		state := states[len(states)-1]
		switch o.f {
		case "write", "add", "enqueue", "append", "remove", "contains":
			o.arg = value(o.f != "remove" && o.f != "contains")
		case "cas":
			o.arg, o.next = pick[any](r, value(false), json.RawMessage(cmp.Or(state, "null"))), value(true)
		}
		if o.at < 0 && r.Float64() >= bug/2 {
			continue
		}
		if r.Float64() < bug {
			state = pick(r, states...)
		}
		next, out, ok := simApply(kind, state, o)
		o.out = out
		if !ok && o.end == "ok" {
			o.end = "fail"
		}
		if next != state {
			past[o.key] = append(states, next)
		}
	}
	return ops
}

// linearizable checks each key with Porcupine.
func linearizable(kind string, ops []*simOp) bool {
	byKey := map[string][]porcupine.Operation{}
	for _, o := range ops {
		op := porcupine.Operation{Input: o, Call: int64(o.call), Return: int64(o.ret)}
		if o.end == "info" {
			op.Return = math.MaxInt32
		}
		if o.end != "fail" {
			byKey[o.key] = append(byKey[o.key], op)
		}
	}
	model := porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			o := input.(*simOp)
			next, out, ok := simApply(kind, state.(string), o)
			return o.end == "info" || ok && jsonOf(out) == jsonOf(o.out), next
		},
	}
	return porcupine.CheckOperations(model, byKey["k0"]) &&
		porcupine.CheckOperations(model, byKey["k1"])
}

// A simDB has the list, or the last value, of each key.
type simDB [3][]int

// run applies a transaction, and calls read for each of its reads.
func (db simDB) run(o *simOp, read func(step *simStep, held []int)) simDB {
	for i, s := range o.steps {
		switch {
		case s.f == "w":
			db[s.key] = []int{s.value}
		case s.f == "append":
			db[s.key] = append(slices.Clone(db[s.key]), s.value)
		case read != nil:
			read(&o.steps[i], db[s.key])
		}
	}
	return db
}

// simTransactions runs transactions that read the latest state, a stale one, or a mix of several.
func simTransactions(r *rand.Rand, kind string) []*simOp {
	ops, states := simSchedule(r, 2+r.IntN(5)), []simDB{{}}
	keys, count, repeats, mode := 1+r.IntN(3), 0, r.IntN(6) == 0, r.IntN(4)
	recent := func() simDB { return pick(r, states[max(0, len(states)-3):]...) }
	for _, o := range ops {
		o.f = "txn"
		for range 1 + r.IntN(4) {
			s := simStep{f: pick(r, "r", strings.Replace(kind, "kv", "w", 1)), key: r.IntN(keys)}
			count, s.value = count+1, count+1
			if repeats {
				s.value = 1 + r.IntN(3)
			}
			o.steps = append(o.steps, s)
		}
		last := states[len(states)-1]
		seen := []simDB{last, recent(), recent(), {recent()[0], recent()[1], recent()[2]}}[mode]
		seen.run(o, func(s *simStep, held []int) { s.saw = held })
		if o.at >= 0 || r.IntN(10) == 0 {
			states = append(states, last.run(o, nil))
		}
	}
	return ops
}

// reaches tries all commit orders, all choices of indeterminate transactions, and for snapshot
// isolation all snapshots.
func reaches(level Level, ops, done []*simOp, states []simDB) bool {
	pending := func(o *simOp) bool { return o.end == "ok" && !slices.Contains(done, o) }
	conflict := func(a, b *simOp) bool {
		return slices.ContainsFunc(a.steps, func(x simStep) bool {
			return slices.ContainsFunc(b.steps, func(y simStep) bool {
				return x.f != "r" && y.f != "r" && x.key == y.key
			})
		})
	}
	return !slices.ContainsFunc(ops, pending) || slices.ContainsFunc(ops, func(o *simOp) bool {
		precedes := func(p *simOp) bool { return pending(p) && p.ret < o.call }
		if o.end == "fail" || slices.Contains(done, o) ||
			level == StrictSerializable && slices.ContainsFunc(ops, precedes) {
			return false
		}
		for i := len(done); ; i-- {
			fits := true
			states[i].run(o, func(s *simStep, held []int) { fits = fits && slices.Equal(s.saw, held) })
			if fits || o.end == "info" {
				return reaches(level, ops, append(slices.Clone(done), o),
					append(slices.Clone(states), states[len(done)].run(o, nil)))
			}
			if i == 0 || level != SnapshotIsolation || conflict(o, done[i-1]) {
				return false
			}
		}
	})
}

// values returns the argument and the result of an operation as JSON.
func (o *simOp) values(kind string) (arg, result string) {
	var asked, answered []any
	for _, s := range o.steps {
		var in, out any = s.value, s.value
		if s.f == "r" {
			in, out = nil, s.saw
			if kind == "kv" && s.saw != nil {
				out = s.saw[0]
			}
		}
		asked, answered = append(asked, []any{s.f, s.key, in}), append(answered, []any{s.f, s.key, out})
	}
	switch o.f {
	case "txn":
		return jsonOf(asked), jsonOf(answered)
	case "cas":
		return jsonOf([]any{o.arg, o.next}), jsonOf(o.out)
	default:
		return jsonOf(o.arg), jsonOf(o.out)
	}
}

// simFile writes a history as events, as records, or as a table whose columns need --field and
// whose times have fractions.
func simFile(kind string, format int, ops []*simOp) (text, fields string) {
	lines := make([]string, 1+slices.MaxFunc(ops, func(a, b *simOp) int { return a.ret - b.ret }).ret)
	for _, o := range ops {
		arg, result := o.values(kind)
		if o.end != "ok" {
			result = "null"
		}
		status := strings.Replace(o.end, "info", "timeout", 1)
		switch format {
		case 0:
			const event = `{"process":%d,"type":%q,"f":%q,"key":%q,"value":%s}` + "\n"
			lines[o.call] = fmt.Sprintf(event, o.process, "invoke", o.f, o.key, arg)
			lines[o.ret] = fmt.Sprintf(event, o.process, o.end, o.f, o.key, result)
		case 1:
			lines[o.ret] = fmt.Sprintf(`{"client":%d,"op":%q,"key":%q,"value":%s,"result":%s,"start":%d,`+
				`"end":%d,"status":%q}`+"\n", o.process, o.f, o.key, arg, result, o.call, o.ret, status)
		default:
			cell := func(value string) string {
				if value[0] == '"' {
					return value
				}
				return `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
			}
			lines[0] = "who,what,key,in,out,t0,t1,how\n"
			fields = "process=who,op=what,value=in,result=out,start=t0,end=t1,status=how"
			lines[o.ret] = fmt.Sprintf("c%d,%s,%s,%s,%s,%v,%v,%s\n", o.process, o.f, o.key, cell(arg),
				cell(result), 99+float64(o.call)/4, 99+float64(o.ret)/4, status)
		}
	}
	return strings.Join(lines, ""), fields
}

func TestVerdictsOnFilesAgreeWithAnOracle(t *testing.T) {
	for kind, model := range map[string]Model{
		"register": ModelRegister, "document": ModelRegister, "text": ModelRegister, "set": ModelSet,
		"queue": ModelQueue, "mutex": ModelMutex, "kv": ModelKV, "append": ModelAppend,
	} {
		t.Run(kind, func(t *testing.T) {
			verdicts, total := map[checker.Verdict]int{}, 0
			for seed := range short(*histories) / 2 {
				r := rand.New(rand.NewPCG(uint64(seed), 1))
				var ops []*simOp
				want := map[Level]bool{}
				if model == ModelKV || model == ModelAppend {
					ops = simTransactions(r, kind)
					for level := SnapshotIsolation; level <= StrictSerializable; level++ {
						want[level] = reaches(level, ops, nil, []simDB{{}})
					}
				} else {
					ops = simObjects(r, kind)
					want[StrictSerializable] = linearizable(kind, ops)
				}
				options := ReadOptions{Model: model}
				if seed%2 == 0 && (model == ModelRegister || model == ModelKV) {
					options.Initial = "null"
				}
				text, fields := simFile(kind, seed%3, ops)
				options.Fields = fields
				h, err := ReadWith(strings.NewReader(text), options)
				require.NoError(t, err, "seed %d:\n%s", seed, text)
				result, err := h.Check(testBudget)
				require.NoError(t, err, "seed %d:\n%s", seed, text)
				for level, holds := range want {
					got := result.At(level).Verdict
					verdicts[got], total = verdicts[got]+1, total+1
					if got != checker.Unknown {
						require.Equal(t, holds, got == checker.Holds, "seed %d, %v:\n%s", seed, level, text)
					}
				}
			}
			t.Log(verdicts)
			require.Greater(t, verdicts[checker.Holds], total/5)
			require.Greater(t, verdicts[checker.Violated], total/50)
			require.Less(t, verdicts[checker.Unknown], total/5)
		})
	}
}
