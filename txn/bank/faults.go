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

// A fault is one kind of injected failure. It is over when do returns.
type fault struct {
	name string
	odds int // its probability, in sixteenths
	do   func(s *system) error
}

var faults = []fault{
	{"services killed", 3, (*system).killService},
	{"servers killed", 3, (*system).killServer},
	{"databases killed", 2, (*system).killDatabase},
	{"processes paused", 1, (*system).pauseProcess},
	{"partitions", 4, (*system).partition},
	{"delays", 3, (*system).slow},
}

// injectFault waits for a random fault-free interval, and then injects one fault.
func (s *system) injectFault() error {
	calm := now()
	sleepUpTo(1500 * time.Millisecond)
	s.faultFree = append(s.faultFree, round{window{calm, now()}, calm})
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

// sleepUpTo sleeps for a random time below most.
func sleepUpTo(most time.Duration) { time.Sleep(rand.N(most)) }

func oneOf[T any](list []T) T { return list[rand.IntN(len(list))] }

// killService kills a service, and measures how long the other one takes to resolve the orphaned
// branches.
func (s *system) killService() error {
	p := oneOf(s.services)
	p.kill()
	waited, _, err := s.awaitRecovery() // the final check reports what stays prepared
	if err != nil {
		return err
	}
	s.recoveries = append(s.recoveries, waited)
	return s.start(p)
}

func (s *system) killServer() error {
	p := oneOf(s.servers)
	p.kill()
	died := now()
	sleepUpTo(2 * time.Second)
	calm := s.faultFree[len(s.faultFree)-1].calm
	s.serverDown = append(s.serverDown, round{window{died, now()}, calm})
	return s.start(p)
}

func (s *system) killDatabase() error {
	db := oneOf(s.databases)
	db.Kill()
	sleepUpTo(time.Second)
	return db.Restart()
}

// pauseProcess pauses a process with SIGSTOP, and resumes it.
func (s *system) pauseProcess() error {
	p := oneOf(slices.Concat(s.services, s.servers))
	if err := p.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	sleepUpTo(5 * time.Second)
	return p.Signal(syscall.SIGCONT)
}

// randomLinks returns one random link, or all links of one process or database.
func (s *system) randomLinks() []*proxy {
	one := oneOf(s.proxies)
	if rand.IntN(2) == 0 {
		return []*proxy{one}
	}
	end, all := oneOf([]string{one.from, one.to}), []*proxy(nil)
	for _, w := range s.proxies {
		if w.from == end || w.to == end {
			all = append(all, w)
		}
	}
	return all
}

// partition partitions some links for a while. It may also kill a process meanwhile.
func (s *system) partition() error {
	proxies, reset := s.randomLinks(), rand.IntN(2) == 0
	for _, w := range proxies {
		w.partition()
	}
	var err error
	if rand.IntN(3) == 0 {
		sleepUpTo(time.Second)
		p := oneOf(slices.Concat(s.services, s.servers))
		p.kill()
		err = s.start(p)
	}
	sleepUpTo(5 * time.Second)
	for _, w := range proxies {
		w.heal(reset)
	}
	return err
}

// slow adds latency to some links for a while.
func (s *system) slow() error {
	proxies, delay := s.randomLinks(), rand.N(200*time.Millisecond)
	for _, w := range proxies {
		w.slow(delay)
	}
	sleepUpTo(3 * time.Second)
	for _, w := range proxies {
		w.slow(0)
	}
	return nil
}

// faultCounts lists how often each fault was injected.
func (s *system) faultCounts() string {
	var list []string
	for _, f := range faults {
		if n := s.counts[f.name]; n > 0 {
			list = append(list, fmt.Sprint(n, " ", f.name))
		}
	}
	return strings.Join(list, ", ")
}

// killOnce kills the service that has clients, and times the recovery by the other one, which is
// idle and has the default Config.Grace.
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
		return fail(3, errors.New("unknown: no branch was prepared at the time of the kill"))
	}
	violation, err := s.checkBalances()
	if err != nil {
		return fail(3, fmt.Errorf("unknown: %w", err))
	}
	fmt.Printf("%s\nkilled with %d branches prepared; another service recovered them in %.1f s\n",
		s.summary(), len(names), time.Since(died).Seconds())
	if violation != "" {
		fmt.Println("Violated:", violation)
		return 1
	}
	fmt.Println("Holds: the total balance is unchanged")
	return 0
}
