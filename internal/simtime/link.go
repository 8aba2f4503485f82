package simtime

import (
	"slices"
	"time"
)

// An outage is a period in which packets on some links are dropped, or only delayed.
type outage struct {
	fault   *Fault
	affects func(from, to string) bool // called with World.mu held
	isSlow  bool
	end     time.Time
}

// disrupt begins an outage that lasts as long as the fault.
func (w *World) disrupt(f *Fault, affects func(from, to string) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.outages = append(w.outages, outage{f, affects, f.Kind == "slow", time.Now().Add(f.For)})
}

// cut affects both directions between two hosts.
func (w *World) cut(f *Fault) {
	a, b := f.Who[0], f.Who[1]
	w.disrupt(f, func(from, to string) bool { return from == a && to == b || from == b && to == a })
}

func (w *World) mute(f *Fault) {
	w.disrupt(f, func(from, to string) bool { return from == f.Who[0] && to == f.Who[1] })
}

// isolate separates a process from all other processes. Clients still reach it.
func (w *World) isolate(f *Fault) {
	w.disrupt(f, func(from, to string) bool {
		return (from == f.Who[0]) != (to == f.Who[0]) && !w.clients[from] && !w.clients[to]
	})
}

// partition separates groups of hosts. A host in no group reaches all of them.
func (w *World) partition(f *Fault) {
	groups, n := map[string]int{}, 1
	for _, name := range f.Who {
		if name == GroupSeparator {
			n++
		} else {
			groups[name] = n
		}
	}
	w.disrupt(f, func(from, to string) bool {
		return groups[from] != 0 && groups[to] != 0 && groups[from] != groups[to]
	})
}

// hold makes the next write from one host to another wait, with all that follows it on the same
// connection. Other connections overtake it.
func (w *World) hold(f *Fault) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.holds = append(w.holds, outage{fault: f, end: time.Now().Add(f.For)})
}

// takeHold returns the time until which a write is held, or the zero time.
func (w *World) takeHold(from, to string) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, o := range w.holds {
		if o.fault.Who[0] == from && o.fault.Who[1] == to && time.Now().Before(o.end) {
			w.holds = slices.Delete(w.holds, i, i+1)
			w.effective[o.fault] = true
			return o.end
		}
	}
	return time.Time{}
}

// reset breaks the connections between two hosts.
func (w *World) reset(f *Fault) {
	h := w.host(f.Who[0])
	if h == nil {
		return
	}
	h.mu.Lock()
	conns := slices.Clone(h.conns)
	h.mu.Unlock()
	for _, c := range conns {
		if c.peer.host.Name == f.Who[1] && c.reset() {
			w.tookEffect(f)
		}
	}
}

// LossDelay is how much later a packet arrives if it is lost at random, and retransmitted.
const LossDelay = 200 * time.Millisecond

// delay returns the latency of a packet that is sent now.
func (w *World) delay(name, from, to string) time.Duration {
	random := w.Draw(name)
	d := 100*time.Microsecond + time.Duration(random%900_000)
	if random>>32%50 == 0 && w.Since() < w.lossy {
		d += LossDelay
	}
	if w.remaining(true, from, to) > 0 {
		d += time.Duration(random >> 16 % 300_000_000)
	}
	if f := w.flapping(from, to); f != nil {
		w.tookEffect(f)
		d += time.Duration(random>>16) % flapDelay
	}
	return d
}

// retransmission returns the delay until a packet that the link drops now is resent, or 0 if the
// link is up. Connections resume in an order that follows from the seed, and not all at the same
// instant.
func (w *World) retransmission(name, from, to string) time.Duration {
	d := w.Stopped(from, to)
	if d > 0 {
		d += 1 + w.Random(name, time.Millisecond)
	}
	return d
}

// Stopped returns how much longer packets from one process to another are dropped.
func (w *World) Stopped(from, to string) time.Duration { return w.remaining(false, from, to) }

// remaining returns how much longer the outages of a link last, and records that they affected a
// packet.
func (w *World) remaining(isSlow bool, from, to string) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := time.Now()
	for _, o := range w.outages {
		if o.isSlow == isSlow && o.end.After(now) && o.affects(from, to) {
			longest = max(longest, o.end.Sub(now))
			w.effective[o.fault] = true
		}
	}
	return longest
}
