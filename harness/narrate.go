package harness

import (
	"fmt"
	"io"
	"strings"
)

// Limits of Narrate.
const (
	// maxPeriod is the longest loop that Narrate looks for, in steps.
	maxPeriod = 64
	// minSaved is how many steps Narrate must save to write a loop only once.
	minSaved = 8
	// maxFair is how many steps of the fair end Narrate writes: enough for a round of messages and one
	// of timers. What the processes do after that shows nothing new.
	maxFair = 40
)

// Narrate replays a schedule and writes what each step did: what the processes wrote to their logs,
// sent and learned. It also tells the fair end. Each step has the number by which violations name
// it. If the steps repeat, as in a run that never ends, Narrate writes one round of the loop. If a
// long fair end has no loop, it writes only the beginning.
func Narrate(w io.Writer, s *Schedule) *ReplayResult {
	var steps []string
	var numbers []string
	n, own := 0, 0
	r := ReplaySteps(s, func(step *Step) {
		if step.Index >= 0 {
			own++
		}
		number := "-"
		if step.Taken {
			number = fmt.Sprint(n)
			n++
		}
		numbers = append(numbers, number)
		steps = append(steps, strings.ReplaceAll(step.String(), "\n", "\n      "))
	})
	for i := 0; i < len(steps); i++ {
		if rest := len(steps) - i; i >= own+maxFair && rest > minSaved {
			fmt.Fprintf(w, "      ... %d more steps, up to step %s\n", rest, numbers[len(steps)-1])
			break
		}
		period, length := loopAt(steps[i:])
		for k := i; k < i+max(period, 1); k++ {
			fmt.Fprintf(w, "%4s  %s\n", numbers[k], steps[k])
		}
		if period > 0 {
			last := i + length - 1
			fmt.Fprintf(w, "      ... these steps repeat until step %s\n", numbers[last])
			i = last
		}
	}
	for _, line := range r.newRules() {
		fmt.Fprintf(w, "\n%s.\n", line)
	}
	return r
}

// loopAt looks for a loop with which the steps begin. It returns how many steps a round of the loop
// has, and how many all its rounds have together. The last round may be incomplete. Without a loop
// both are 0.
func loopAt(steps []string) (period, length int) {
	for period = 1; period <= min(maxPeriod, len(steps)/2); period++ {
		length = period
		for length < len(steps) && steps[length] == steps[length-period] {
			length++
		}
		if length < len(steps) { // what follows begins after a whole round
			length -= length % period
		}
		if length-period >= max(minSaved, period) {
			return period, length
		}
	}
	return 0, 0
}
