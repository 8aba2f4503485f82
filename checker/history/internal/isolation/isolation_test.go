package isolation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
)

// A script is a history in short form, one transaction per line. "x+1" appends 1 to list x, "x=1"
// writes it to register x, and "x:1,2" reads. The prefix "!" means aborted, "?" indeterminate, and
// "~" that the transaction returns last. A line "--" means that the others above returned before
// those below were invoked.
func script(t testing.TB, text string) (*History, Names) {
	h := &History{}
	keys, values := map[string]int32{}, map[string]int32{}
	number := func(m map[string]int32, name string) int32 {
		if _, known := m[name]; !known {
			m[name] = int32(len(m))
		}
		return m[name]
	}
	now := 0
	var running, slow []int
	end := func() {
		for _, t := range running {
			h.Txns[t].Return = now
			now++
		}
		running = nil
	}
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 {
			continue
		}
		if words[0] == "--" {
			end()
			continue
		}
		txn := Txn{Call: now, End: Committed}
		now++
		switch words[0] {
		case "!":
			txn.End, words = Aborted, words[1:]
		case "?":
			txn.End, words = Open, words[1:]
		case "~":
			slow, words = append(slow, len(h.Txns)), words[1:]
		}
		if !slices.Contains(slow, len(h.Txns)) {
			running = append(running, len(h.Txns))
		}
		for _, word := range words {
			key, what := word[:1], word[2:]
			op := Op{Key: number(keys, key), Read: word[1] == ':'}
			h.Lists = h.Lists || word[1] == '+' || strings.Contains(what, ",")
			for _, v := range strings.FieldsFunc(what, func(r rune) bool { return r == ',' }) {
				op.Value = number(values, key+v)
				op.Saw = append(op.Saw, op.Value)
			}
			if !op.Read {
				op.Saw = nil
			}
			txn.Ops = append(txn.Ops, op)
		}
		h.Txns = append(h.Txns, txn)
	}
	end()
	running = slow
	end()
	h.Keys, h.Values = len(keys), len(values)
	find := func(m map[string]int32, n int32) string {
		for name, i := range m {
			if i == n {
				return name
			}
		}
		t.Fatal("no name", n)
		return ""
	}
	return h, Names{
		Txn:   func(t int) string { return "T" + strconv.Itoa(t+1) },
		Key:   func(k int32) string { return find(keys, k) },
		Value: func(v int32) string { return find(values, v)[1:] },
		First: func(int32) string { return "null" },
	}
}

// TestAnomalyClassification checks the name of each anomaly, the weakest level that forbids it, and
// its explanation.
func TestAnomalyClassification(t *testing.T) {
	for _, c := range []struct {
		anomaly string
		fails   Level
		text    string
		why     string
	}{
		{
			"lost update (G-single)", SnapshotIsolation, `
x+1
--
x:1 x+2
x:1 x+3
--
x:1,2,3`,
			"T3 comes before T2, because T3 read [1] from x, without T2's append of 2 (rw).\n" +
				"But T2 comes before T3, because T3's append of 3 to x follows T2's append of 2 (ww).",
		},
		{
			"lost update (G-single)", SnapshotIsolation, `
x=1
--
x:1 x=2
x:1 x=3`,
			"T3 comes before T2, because T3 read 1 from x, without T2's write of 2 (rw).\n" +
				"But T2 comes before T3, because T2 read 1 from x, without T3's write of 3 (rw).",
		},
		{
			"read skew (G-single)", SnapshotIsolation, `
x+1 y+1
x: y:1`,
			"T2 comes before T1, because T2 read [] from x, without T1's append of 1 (rw).\n" +
				"But T1 comes before T2, because T2 read T1's append of 1 to y (wr).",
		},
		{
			"unrepeatable read (G-single)", SnapshotIsolation, `
x+1
x: x:1`,
			"T2 read [] from x and then [1], and appended nothing to it in between.",
		},
		{
			"read skew (G-single)", SnapshotIsolation, `
x+1 y: z+1
x+2 z: y+1`,
			"T1 comes before T2, because T1 read [] from y, without T2's append of 1 (rw).\n" +
				"But T2 comes before T1, because T1's append of 1 to x follows T2's append of 2 (ww), " +
				"since the opposite order also yields a cycle.",
		},
		{
			"long fork (G-nonadjacent)", SnapshotIsolation, `
x+1
y+1
x:1 y:
x: y:1`,
			"T3 comes before T2, because T3 read [] from y, without T2's append of 1 (rw).\n" +
				"T2 comes before T4, because T4 read T2's append of 1 to y (wr).\n" +
				"T4 comes before T1, because T4 read [] from x, without T1's append of 1 (rw).\n" +
				"But T1 comes before T3, because T3 read T1's append of 1 to x (wr).",
		},
		{
			"write skew (G2-item)", Serializable, `
x: y+1
y: x+1`,
			"T1 comes before T2, because T1 read [] from x, without T2's append of 1 (rw).\n" +
				"But T2 comes before T1, because T2 read [] from y, without T1's append of 1 (rw).",
		},
		{
			"serialization anomaly (G2-item)", Serializable, `
x: y+1
y: z+1
z: x+1`,
			"T1 comes before T3, because T1 read [] from x, without T3's append of 1 (rw).\n" +
				"T3 comes before T2, because T3 read [] from z, without T2's append of 1 (rw).\n" +
				"But T2 comes before T1, because T2 read [] from y, without T1's append of 1 (rw).",
		},
		{
			"stale read (G-single-realtime)", StrictSerializable, `
x+1
--
x:`,
			"T2 comes before T1, because T2 read [] from x, without T1's append of 1 (rw).\n" +
				"But T1 comes before T2, because T1 returned before T2 was invoked (real time).",
		},
		{
			"stale reads (G2-realtime)", StrictSerializable, `
~ x+1 y:
y+1
--
x:`,
			"T3 comes before T1, because T3 read [] from x, without T1's append of 1 (rw).\n" +
				"T1 comes before T2, because T1 read [] from y, without T2's append of 1 (rw).\n" +
				"But T2 comes before T3, because T2 returned before T3 was invoked (real time).",
		},
		{
			"read from the future (G1c-realtime)", StrictSerializable, `
x:1
--
x+1`,
			"T2 comes before T1, because T1 read T2's append of 1 to x (wr).\n" +
				"But T1 comes before T2, because T1 returned before T2 was invoked (real time).",
		},
		{
			"late write (G0-realtime)", StrictSerializable, `
x+1
--
x+2
--
x:2,1`,
			"T2 comes before T1, because T1's append of 1 to x follows T2's append of 2 (ww).\n" +
				"But T1 comes before T2, because T1 returned before T2 was invoked (real time).",
		},
		{
			"dirty write (G0)", ReadCommitted, `
x+1 y+1
x+2 y+2
x:1,2 y:2,1`,
			"T1 comes before T2, because T2's append of 2 to x follows T1's append of 1 (ww).\n" +
				"But T2 comes before T1, because T1's append of 1 to y follows T2's append of 2 (ww).",
		},
		{
			"circular information flow (G1c)", ReadCommitted, `
x+1 y:1
y+1 x:1`,
			"T1 comes before T2, because T2 read T1's append of 1 to x (wr).\n" +
				"But T2 comes before T1, because T1 read T2's append of 1 to y (wr).",
		},
		{
			"aborted read (G1a)", ReadCommitted, `
! x+1
x:1`,
			"T2 read [1] from x, but T1, which appended 1, aborted.",
		},
		{
			"intermediate read (G1b)", ReadCommitted, `
x+1 x+2
x:1`,
			"T2 read [1] from x, but T1 appended to x again after 1.",
		},
		{
			"own write not seen", ReadCommitted, `
x+1 x:`,
			"T1 appended 1 to x and then read [].",
		},
		{
			"read of its own later write", ReadCommitted, `
x:1 x+1`,
			"T1 read [1] from x before it appended 1 itself.",
		},
		{
			"read of a value that was never written", ReadCommitted, `
x:1`,
			"T1 read 1 from x, but no transaction wrote 1.",
		},
		{
			"duplicate element", ReadCommitted, `
x+1
x:1,1`,
			"T2 read [1 1] from x, but 1 was appended once.",
		},
		{
			"reordered elements", ReadCommitted, `
x+1
x+2
x:1,2
x:2,1`,
			"T4 read [2 1] from x, but T3 read [1 2].",
		},
		{ // Both lists end with the same value.
			"reordered elements", ReadCommitted, `
x+1
x+2
x+3
x:1,2,3
x:2,1,3`,
			"T5 read [2 1 3] from x, but T4 read [1 2 3].",
		},
		{
			"misplaced element", ReadCommitted, `
x+1 x+2
x:2`,
			"T1 appended 1 and then 2 to x, but T2 read [2].",
		},
		{
			"lost element", ReadCommitted, `
x+1
x+2
--
x+3
x:1,2
--
x:1,3`,
			"T5 read [1 3] from x, where 2 is lost, as T4 read [1 2].",
		},
		{ // The later read lacks an element, whichever list is longer.
			"lost element", ReadCommitted, `
x+1
--
x+2 x:1,2
--
x+3
--
x+4
--
x:1,3,4`,
			"T5 read [1 3 4] from x, where 2 is lost, as T2 read [1 2].",
		},
		{ // Clients that read a list and write it back.
			"lost element", ReadCommitted, `
x+1
--
x:1 x+2
x:1 x+3
x:1,2
--
x:1,3`,
			"T5 read [1 3] from x, where 2 is lost, as T4 read [1 2]. Another append was concurrent: if " +
				"clients append by read-modify-write, this is a lost update.",
		},
	} {
		t.Run(c.anomaly, func(t *testing.T) {
			h, names := script(t, c.text)
			r := compare(t, h)
			require.Equal(t, c.anomaly, r.Anomaly)
			require.Equal(t, c.fails.String(), r.Fails.String())
			require.Equal(t, c.why, strings.Join(r.Explain(names), "\n"))
		})
	}
}

// TestHardHistories compares cycle detection with the reference on histories that random generation
// seldom produces.
func TestHardHistories(t *testing.T) {
	for _, text := range []string{
		// Real time orders the writes of y, but not for snapshot isolation.
		`
y=1
--
~ y:1 y=4 x=6
y=2
--
y:2 y=7 x: x=9`,
	} {
		h, _ := script(t, text)
		compare(t, h)
	}
}

// compare checks a small history by cycle detection and by the reference.
func compare(t testing.TB, h *History) Result {
	r := Check(h, 100_000_000)
	for l := ReadCommitted; l <= StrictSerializable; l++ {
		want := checker.Violated
		if bruteHolds(h, l) {
			want = checker.Holds
		}
		if r.Verdict(l) != want {
			t.Fatalf("%v: got %v, want %v\n%s", l, r.Verdict(l), want, describe(h, &r))
		}
	}
	return r
}

// describe prints a history in the form that script reads, without its times.
func describe(h *History, r *Result) string {
	names := Names{
		Txn:   func(t int) string { return "T" + strconv.Itoa(t+1) },
		Key:   func(k int32) string { return string(rune('x' + k)) },
		Value: func(v int32) string { return strconv.Itoa(int(v)) },
		First: func(int32) string { return "null" },
	}
	var b strings.Builder
	for t := range h.Txns {
		txn := &h.Txns[t]
		fmt.Fprintf(&b, "T%d %d to %d %s", t+1, txn.Call, txn.Return, []string{"", "", "!", "?"}[txn.End])
		for _, op := range txn.Ops {
			if op.Read {
				fmt.Fprintf(&b, " %s:%v", names.Key(op.Key), op.Saw)
			} else {
				fmt.Fprintf(&b, " %s+%d", names.Key(op.Key), op.Value)
			}
		}
		b.WriteString("\n")
	}
	fmt.Fprintf(&b, "holds %v, fails %v: %s\n", r.Holds, r.Fails, r.Anomaly)
	return b.String() + strings.Join(r.Explain(names), "\n")
}

// FuzzLevels compares cycle detection with the reference at all levels.
func FuzzLevels(f *testing.F) {
	rng := rand.New(rand.NewPCG(1, 1))
	for range 150 {
		data := make([]byte, 20+rng.IntN(80))
		for i := range data {
			data[i] = byte(rng.Uint32())
		}
		f.Add(true, data)
		f.Add(false, data)
	}
	f.Fuzz(func(t *testing.T, lists bool, data []byte) {
		compare(t, generate(lists, data[:min(len(data), 120)], 3, 5))
	})
}
