package simtest

import (
	"math/rand/v2"
	"slices"
	"time"

	"paxoscommit/internal/simtime"
)

// drawPauseRun returns the faults of a seed's run with pauses, or nil if they are not wanted.
// Pauses have runs of their own, so that asking for them takes nothing from the other faults.
func (s *swarm) drawPauseRun(seed uint64) []simtime.Fault {
	if !slices.Contains(s.kinds, "pause") {
		return nil
	}
	r := rand.New(rand.NewPCG(seed, 1<<42))
	if seed%4 == 0 {
		return s.drawRandomPauses(r, s.processes)
	}
	return s.drawPauseRotation(r)
}

// drawClientPauseRun returns the faults of a seed's run with paused clients, or nil if it has none.
// Every second seed has one, because a client may hold a lease too.
func (s *swarm) drawClientPauseRun(seed uint64) []simtime.Fault {
	if seed%2 == 0 || len(s.clients) == 0 || !slices.Contains(s.kinds, "pause") {
		return nil
	}
	return s.drawRandomPauses(rand.New(rand.NewPCG(seed, 1<<44)), s.clients)
}

// drawPauseRotation pauses one process after another. Each stops hearing its peers a moment
// earlier, so that old responses are waiting when it resumes.
func (s *swarm) drawPauseRotation(r *rand.Rand) (faults []simtime.Fault) {
	names, percent := shuffled(r, s.processes), s.options.Length/100
	for i, at := range []time.Duration{25 * percent, 60 * percent, 95 * percent} {
		to, lead := names[i%len(names)], time.Duration(1+r.IntN(300))*percent/100
		for _, from := range names[:min(len(names), maxFaults)] {
			if from != to && slices.Contains(s.kinds, "mute") {
				faults = append(faults,
					simtime.Fault{Kind: "mute", Who: []string{from, to}, At: at, For: lead})
			}
		}
		faults = append(faults,
			simtime.Fault{Kind: "pause", Who: []string{to}, At: at + lead, For: 32 * percent})
	}
	return faults
}

// drawRandomPauses draws pauses of the given hosts, of any length and at any time.
func (s *swarm) drawRandomPauses(r *rand.Rand, hosts []string) (faults []simtime.Fault) {
	for range 1 + r.IntN(maxFaults) {
		f := s.drawFault(r, "pause", faults)
		s.aimBeforeEffect(r, &f, pick(r, hosts))
		faults = append(faults, f)
	}
	return faults
}

// aimBeforeEffect stops a host just before it sends or stores something, and so after it has
// checked that it may.
func (s *swarm) aimBeforeEffect(r *rand.Rand, f *simtime.Fault, name string) {
	f.Who = []string{name}
	events := []string{"disk " + name}
	for _, to := range slices.Concat(s.processes, s.clients) {
		events = append(events, "send "+name+" to "+to)
	}
	s.await(r, f, events...)
}
