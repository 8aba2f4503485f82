//go:build unix

package main

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"
)

// A fault happens, lasts a while, and is over when do returns.
type fault struct {
	name string
	odds int // of 16
	do   func(s *system) error
}

var faults = []fault{
	{"services killed", 3, (*system).killService},
	{"servers killed", 3, (*system).killServer},
	{"databases killed", 2, (*system).killDatabase},
	{"processes stopped for a while", 1, (*system).stopProcess},
	{"cuts", 4, (*system).cut},
	{"delays", 3, (*system).slow},
}

// disturb lets the bank work for a moment, and then one fault happen.
func (s *system) disturb() error {
	calm := now()
	pause(1500 * time.Millisecond)
	s.quiet = append(s.quiet, round{window{calm, now()}, calm})
	n := rand.IntN(16)
	for _, f := range faults {
		if n -= f.odds; n < 0 {
			if f.name == "servers killed" && len(s.servers) == 0 {
				f = faults[0]
			}
			s.mu.Lock()
			s.counts[f.name]++
			s.mu.Unlock()
			return f.do(s)
		}
	}
	panic("the odds do not add up to 16")
}

// pause lasts up to this long.
func pause(most time.Duration) { time.Sleep(rand.N(most)) }

func oneOf[T any](list []T) T { return list[rand.IntN(len(list))] }

// killService measures how long another one needs to finish what the dead one has left.
func (s *system) killService() error {
	p := oneOf(s.services)
	p.kill()
	waited, _ := s.awaitHealed() // what stays prepared is found again at the end
	s.healed = append(s.healed, waited)
	return s.start(p)
}

func (s *system) killServer() error {
	p := oneOf(s.servers)
	p.kill()
	died := now()
	pause(2 * time.Second)
	s.dead = append(s.dead, round{window{died, now()}, s.quiet[len(s.quiet)-1].calm})
	return s.start(p)
}

func (s *system) killDatabase() error {
	db := oneOf(s.databases)
	db.Kill()
	pause(time.Second)
	return db.Restart()
}

// stopProcess has a process hang, and then go on.
func (s *system) stopProcess() error {
	p := oneOf(slices.Concat(s.services, s.servers))
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	pause(5 * time.Second)
	return p.Signal(syscall.SIGCONT)
}

// some returns one cable, or all of one process or database.
func (s *system) some() []*cable {
	one := oneOf(s.cables)
	if rand.IntN(2) == 0 {
		return []*cable{one}
	}
	end, all := oneOf([]string{one.from, one.to}), []*cable(nil)
	for _, w := range s.cables {
		if w.from == end || w.to == end {
			all = append(all, w)
		}
	}
	return all
}

// cut cuts connections for a while. Meanwhile a process may die too.
func (s *system) cut() error {
	cables, reset := s.some(), rand.IntN(2) == 0
	for _, w := range cables {
		w.cut()
	}
	var err error
	if rand.IntN(3) == 0 {
		pause(time.Second)
		p := oneOf(slices.Concat(s.services, s.servers))
		p.kill()
		err = s.start(p)
	}
	pause(5 * time.Second)
	for _, w := range cables {
		w.mend(reset)
	}
	return err
}

// slow slows connections down for a while.
func (s *system) slow() error {
	cables, delay := s.some(), rand.N(200*time.Millisecond)
	for _, w := range cables {
		w.slow(delay)
	}
	pause(3 * time.Second)
	for _, w := range cables {
		w.slow(0)
	}
	return nil
}

// happened says how often each fault has.
func (s *system) happened() string {
	var list []string
	for _, f := range faults {
		if n := s.counts[f.name]; n > 0 {
			list = append(list, fmt.Sprint(n, " ", f.name))
		}
	}
	return strings.Join(list, ", ")
}

// killOnce kills the service that has clients. The other one has none, and the default time of
// grace.
func (s *system) killOnce() int {
	for start := time.Now(); s.committed() < 500 && time.Since(start) < time.Minute; {
		time.Sleep(10 * time.Millisecond)
	}
	s.services[0].kill()
	died := time.Now()
	names, err := s.prepared()
	if err != nil {
		return fail(3, fmt.Errorf("unknown: %w", err))
	}
	if len(names) == 0 {
		return fail(3, errors.New("unknown: nothing was prepared at that moment"))
	}
	wrong := s.count()
	fmt.Printf("%s\nkilled with %d branches prepared; another service finished them in %.1f s\n",
		s.figures(), len(names), time.Since(died).Seconds())
	if wrong != "" {
		fmt.Println("Violated:", wrong)
		return 1
	}
	fmt.Println("Holds: all money is there")
	return 0
}
