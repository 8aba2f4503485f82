package simtest

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"paxoscommit/internal/simtime"
)

// drawAsymmetricRun returns the faults of a seed's run with asymmetric partitions, or nil if it has
// none. Every second seed has one, if the system has replicas that dial each other.
//
// The links of one replica get slow, so that messages are in flight. Each direction of each link
// then fails at its own time, and heals at its own time. Old responses can thus arrive before the
// news of a later term, which is rare if all links heal at once.
func (s *swarm) drawAsymmetricRun(seed uint64) (faults []simtime.Fault) {
	if seed%2 == 1 || len(s.processes) < minReplicas || !s.hasPeers() ||
		!slices.Contains(s.kinds, "mute") || !slices.Contains(s.kinds, "slow") {
		return nil
	}
	r := rand.New(rand.NewPCG(seed, 1<<43))
	share := func(x float64) time.Duration {
		return time.Duration(x * float64(s.options.Length)).Truncate(time.Millisecond)
	}
	fault := func(kind string, from, until float64, who ...string) {
		faults = append(faults,
			simtime.Fault{Kind: kind, Who: who, At: share(from), For: share(until - from)})
	}
	// These are shares of Options.Length. The timeouts are unknown, so each run tries another spread.
	const slowLead, outage, healing = 0.1, 0.35, 0.2
	start, spread := 0.2+0.4*r.Float64(), 0.05*math.Exp2(2*r.Float64())
	replicas, _ := s.drawReplicas(r)
	a := replicas[0]
	for _, b := range replicas[1:min(len(replicas), maxSlowLinks)] {
		fault("slow", start-slowLead, start+spread, a, b)
		for _, link := range [][]string{{a, b}, {b, a}} {
			fault("mute", start+spread*r.Float64(), start+spread+outage+healing*r.Float64(), link...)
		}
	}
	return faults
}
