package main

import (
	"errors"
	"fmt"
	"io"
	"sync"
)

// A sample is the first size mutants that compile, however many workers test them.
type sample struct {
	runner *runner
	size   int
	out    io.Writer

	mu      sync.Mutex
	mutants []mutant // not yet started
	running int
	tested  int
	killed  int
	err     error
}

// score tests the sample, and prints each result and the score.
func (s *sample) score(workers int) error {
	var all sync.WaitGroup
	for range workers {
		all.Go(func() {
			for m, ok := s.next(); ok; m, ok = s.next() {
				line, killer, err := s.runner.test(m)
				s.record(m, line, killer, err)
			}
		})
	}
	all.Wait()
	if s.err != nil {
		return s.err
	}
	if s.tested == 0 {
		return errors.New("no mutant was selected, or none compiles")
	}
	fmt.Fprintf(s.out, "%d of %d mutants killed (%d%%)\n", s.killed, s.tested, 100*s.killed/s.tested)
	return nil
}

// next starts another mutant, unless the running ones may complete the sample.
func (s *sample) next() (m mutant, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil || len(s.mutants) == 0 || s.tested+s.running >= s.size {
		return mutant{}, false
	}
	m, s.mutants = s.mutants[0], s.mutants[1:]
	s.running++
	return m, true
}

func (s *sample) record(m mutant, line, killer string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running--
	switch {
	case errors.Is(err, errBuild): // a mutant that does not compile is not counted
	case err != nil:
		s.err = fmt.Errorf("%s: %w", m.position(), err)
	case killer == "":
		s.tested++
		fmt.Fprintf(s.out, "SURVIVED %s %s\n\t%s\n", m.position(), m.operator, line)
	default:
		s.tested++
		s.killed++
		fmt.Fprintf(s.out, "killed   %s %s by %s\n", m.position(), m.operator, killer)
	}
}
