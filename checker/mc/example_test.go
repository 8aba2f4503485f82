package mc_test

import (
	"errors"
	"fmt"
	"log"

	"paxoscommit/checker/mc"
)

// counter models two threads that each increment a shared counter without a lock.
type counter struct{}

type state struct {
	value    uint8
	pc, read [2]uint8 // pc is 0 before the read, 1 before the write, and 2 when done
}

// thread is the action: the thread that takes the next step.
type thread int

func (counter) Init() []state { return []state{{}} }

func (counter) Actions(s state, buf []thread) []thread {
	for t, pc := range s.pc {
		if pc < 2 {
			buf = append(buf, thread(t))
		}
	}
	return buf
}

func (counter) Next(s state, t thread) state {
	if s.pc[t] == 0 {
		s.read[t] = s.value
	} else {
		s.value = s.read[t] + 1
	}
	s.pc[t]++
	return s
}

func (counter) AppendKey(dst []byte, s state) []byte {
	return append(dst, s.value, s.pc[0], s.pc[1], s.read[0], s.read[1])
}

// The model checker finds a shortest interleaving that loses an update.
func ExampleExplore() {
	invariant := mc.Property[state, thread]{
		Name: "no lost update", Kind: mc.Always,
		Check: func(s state) error {
			if s.pc == [2]uint8{2, 2} && s.value != 2 {
				return errors.New("both threads are done, but the counter is not 2")
			}
			return nil
		},
	}
	report, err := mc.Explore(counter{}, []mc.Property[state, thread]{invariant}, mc.Options{})
	if err != nil {
		log.Fatal(err)
	}
	result := report.Results[0]
	fmt.Printf("%s: %v: %v\n", result.Property, result.Verdict, result.Err)
	fmt.Println("threads:", result.Trace.Actions())
	// Output:
	// no lost update: violated: both threads are done, but the counter is not 2
	// threads: [0 1 0 1]
}
