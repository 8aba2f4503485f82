package workloads_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/mc"
)

// A broker is correct except for one injected bug, which triggers one time in ten.
type broker struct {
	r      *rand.Rand
	bug    string
	struck bool
	log    []string // One key's [offset,message] pairs.
	next   int      // The next offset. Some offsets stay free.
	text   strings.Builder
}

func (b *broker) strikes(bug string) bool {
	if b.bug != bug || b.r.IntN(10) > 0 {
		return false
	}
	b.struck = true
	return true
}

// send sends a message, which may fail or be indeterminate.
func (b *broker) send(client *int, message int) {
	fmt.Fprintf(&b.text, "%d send [[\"send\",\"k\",%d]]\n", *client, message)
	entry := fmt.Sprintf("[%d,%d]", b.next, message)
	switch b.r.IntN(8) {
	case 0:
		if b.strikes("a failed message stays") {
			b.store(entry)
		}
		fmt.Fprintln(&b.text, *client, "fail")
	case 1:
		if b.r.IntN(2) == 0 {
			b.store(entry)
		}
		fmt.Fprintln(&b.text, *client, "info")
		*client += 10
	default:
		if !b.strikes("an acknowledged message is lost") {
			b.store(entry)
		}
		fmt.Fprintf(&b.text, "%d ok [[\"send\",\"k\",%s]]\n", *client, entry)
	}
}

func (b *broker) store(entry string) {
	b.log = append(b.log, entry)
	if !b.strikes("an offset is given twice") {
		b.next += 1 + b.r.IntN(5)/4
	}
}

// poll reads from a position in the log, and returns the new position.
func (b *broker) poll(client, from int, all bool) (to int) {
	to = len(b.log)
	if !all && to > from {
		to = from + b.r.IntN(to-from+1)
	}
	batch := append([]string{}, b.log[from:to]...)
	if len(batch) > 1 && b.strikes("a poll is out of order") {
		batch[0], batch[1] = batch[1], batch[0]
	}
	if len(batch) > 2 && b.strikes("a poll leaves out a message") {
		batch = append(batch[:1], batch[2:]...)
	}
	if from > 0 && to > from && b.strikes("a message comes again") {
		batch = append([]string{b.log[from-1]}, batch...)
	}
	fmt.Fprintf(&b.text, "%d poll [[\"poll\"]]\n%[1]d ok [[\"poll\",{\"k\":[%s]}]]\n", client,
		strings.Join(batch, ","))
	return to
}

// run lets clients send and poll. Then one more client polls everything.
func (b *broker) run() {
	clients, read := [3]int{0, 1, 2}, map[int]int{}
	for message := range 60 {
		client := &clients[b.r.IntN(len(clients))]
		if b.r.IntN(2) == 0 {
			b.send(client, message)
		} else {
			read[*client] = b.poll(*client, read[*client], false)
		}
	}
	b.poll(999, 0, true)
}

func TestKafkaFindsInjectedBugs(t *testing.T) {
	for _, bug := range []string{
		"", "a failed message stays", "an acknowledged message is lost", "an offset is given twice",
		"a poll is out of order", "a poll leaves out a message", "a message comes again",
	} {
		t.Run("bug="+bug, func(t *testing.T) {
			struck := 0
			for seed := range uint64(60) {
				b := &broker{r: rand.New(rand.NewPCG(seed, 7)), bug: bug}
				b.run()
				want := mc.Holds
				if b.struck {
					want = mc.Violated
					struck++
				}
				answer := runChecker(t, "kafka", b.text.String())
				require.Equal(t, want, answer.Verdict, "%s%+v", b.text.String(), answer)
			}
			require.Equal(t, bug != "", struck > 10, struck)
		})
	}
}
