package workloads_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/mc"
)

// An operation of a random history, as the rules below see it.
type event struct {
	process int
	add     bool
	value   int   // The value added.
	saw     []int // The values read.
	call    int
	end     int // When it completed; after everything else if it is indeterminate.
	how     string
	final   bool // It is a final read.
}

// random returns a history of a few clients, and its text for runChecker. Each value is added once.
// answer returns the result of a read, given the events so far.
func random(
	r *rand.Rand, value func(i int) int, answer func(past []*event) []int, show func([]int) string,
) (all []*event, text string) {
	var out strings.Builder
	var running [3]*event
	for line := 1; line <= 14; line++ {
		process := r.IntN(len(running))
		e := running[process]
		if e == nil {
			e = &event{process: process, add: r.IntN(2) == 0, call: line, end: 99, how: "info"}
			f := "read"
			if e.final = !e.add && r.IntN(3) == 0; e.final {
				f = "read!"
			}
			if e.add {
				e.value = value(len(all))
				f = fmt.Sprint("add ", e.value)
			}
			all, running[process] = append(all, e), e
			fmt.Fprintln(&out, process, f)
			continue
		}
		e.how, running[process] = []string{"ok", "ok", "ok", "ok", "fail", "info"}[r.IntN(6)], nil
		e.end = line
		if e.how == "info" {
			e.end = 99
		}
		if e.how != "ok" || e.add {
			fmt.Fprintln(&out, process, e.how)
			continue
		}
		e.saw = answer(all)
		fmt.Fprintln(&out, process, e.how, show(e.saw))
	}
	return all, out.String()
}

func list(values []int) string { return strings.Join(strings.Fields(fmt.Sprint(values)), ",") }

// The definition of g-set, read by read and value by value.
func TestGSetAgreesWithReference(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	verdicts := map[mc.Verdict]int{}
	for range 1500 {
		all, text := random(r, func(i int) int { return i }, func(past []*event) (saw []int) {
			for _, e := range past {
				if e.add && r.IntN(5) > 0 {
					saw = append(saw, e.value)
				}
			}
			return saw
		}, list)
		var last *event
		for _, e := range all {
			if !e.add && e.how == "ok" && (last == nil || e.call > last.call) {
				last = e
			}
		}
		want := mc.Unknown
		acked, arrived, lost := false, false, false
		for _, add := range all {
			if last == nil || !add.add || add.how == "fail" {
				continue
			}
			known := 99
			if add.how == "ok" {
				known = add.end
			}
			for _, read := range all {
				if slices.Contains(read.saw, add.value) {
					known = min(known, read.end)
				}
			}
			acked = acked || known < 99
			arrived = arrived || slices.Contains(last.saw, add.value)
			for _, read := range all {
				lost = lost || !read.add && read.how == "ok" && (read == last || read.final) &&
					!slices.Contains(read.saw, add.value) && known < read.call
			}
		}
		if lost {
			want = mc.Violated
		} else if acked && arrived {
			want = mc.Holds
		}
		answer := runChecker(t, "g-set", text)
		require.Equal(t, want, answer.Verdict, "%s%+v", text, answer)
		verdicts[want]++
	}
	require.Len(t, verdicts, 3, "%v", verdicts)
}

// The definition of counter, read by read.
func TestCounterAgreesWithReference(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	verdicts := map[mc.Verdict]int{}
	for range 1500 {
		all, text := random(r, func(int) int { return r.IntN(9) - 3 }, func(past []*event) []int {
			sum := r.IntN(40) / 39
			for _, e := range past {
				if e.add && e.how == "ok" {
					sum += e.value
				}
			}
			return []int{sum}
		}, func(saw []int) string { return fmt.Sprint(saw[0]) })
		want := mc.Unknown
		shown, answered, wrong, wrongFromSeed := false, false, false, false
		seed, first := 0, math.MaxInt // The first result, unless an addition began before it.
		for _, op := range all {
			if op.add && op.call < first {
				seed, first = 0, op.call
			} else if op.saw != nil && op.end < first {
				seed, first = op.saw[0], op.end
			}
		}
		for _, read := range all {
			if read.saw == nil {
				continue
			}
			answered, shown = true, shown || read.saw[0] != 0
			least, most := 0, 0
			for _, add := range all {
				switch {
				case !add.add || add.how == "fail" || add.call > read.end:
				case add.end < read.call:
					least, most = least+add.value, most+add.value
					shown = shown || add.value != 0
				default:
					least, most = least+min(add.value, 0), most+max(add.value, 0)
				}
			}
			wrong = wrong || read.saw[0] < least || read.saw[0] > most
			wrongFromSeed = wrongFromSeed || read.saw[0] < seed+least || read.saw[0] > seed+most
		}
		if wrong && wrongFromSeed {
			want = mc.Violated
		} else if !wrong && shown && answered {
			want = mc.Holds
		}
		answer := runChecker(t, "counter", text)
		require.Equal(t, want, answer.Verdict, "%s%+v", text, answer)
		verdicts[want]++
	}
	require.Len(t, verdicts, 3, "%v", verdicts)
}

// The definition of pn-counter, by trying each subset of the indeterminate additions.
func TestPNCounterAgreesWithReference(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	verdicts := map[mc.Verdict]int{}
	for range 1000 {
		text := "0 add 1\n0 ok\n"
		possible := []int{1}
		for process := range r.IntN(7) {
			delta := (r.IntN(7) - 2) * 3
			text += fmt.Sprintf("%d add %d\n%[1]d info\n", process, delta)
			for _, sum := range possible {
				possible = append(possible, sum+delta)
			}
		}
		read := r.IntN(25) - 8
		want := mc.Violated
		if slices.Contains(possible, read) {
			want = mc.Holds
		}
		text += fmt.Sprintf("9 read!\n9 ok %d", read)
		require.Equal(t, want, runChecker(t, "pn-counter", text).Verdict, text)
		verdicts[want]++
	}
	require.Len(t, verdicts, 2, "%v", verdicts)
}
