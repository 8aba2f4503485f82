package cluster

import (
	"time"

	"paxoscommit/internal/wire"
	"paxoscommit/internal/wire/work"
)

// carry delivers a line, and may drop, duplicate or delay it.
func (r *round) carry(src, dest string, text []byte) {
	// The responses to the first init messages are never dropped: a round begins when all have
	// arrived.
	faulty := r.config.Faults && !r.healing && !r.began.IsZero()
	if faulty && r.rng.IntN(50) == 0 {
		r.report.Lost++
		return
	}
	copies := 1
	if faulty && r.rng.IntN(50) == 0 {
		r.report.Repeated++
		copies = 2
	}
	for range copies {
		arrive := func() { r.arrive(src, dest, text) }
		delay := time.Duration(0)
		switch {
		case !faulty: // it arrives at once
		case r.rng.IntN(20) == 0:
			delay = time.Duration(r.rng.IntN(500)) * time.Millisecond
		default:
			delay = time.Duration(r.rng.IntN(3000)) * time.Microsecond
		}
		if delay == 0 {
			arrive()
			continue
		}
		time.AfterFunc(delay, func() { r.events <- arrive })
	}
}

// arrive delivers a line if its receiver is up and not partitioned from the sender.
func (r *round) arrive(src, dest string, text []byte) {
	to, from := r.find(dest), r.find(src)
	if to == nil {
		r.answer(text)
		return
	}
	if !to.up || from != nil && r.far.Has(from.id) != r.far.Has(to.id) {
		r.report.Lost++
		return
	}
	to.child.send(text)
}

// answer handles a line for a client. It ignores a malformed one, which the monitor reports.
func (r *round) answer(text []byte) {
	l, h, err := wire.Parse(text)
	if h.Type == "init_ok" {
		r.ready++
	}
	if err != nil || !wire.IsCore(h.Type) {
		return
	}
	if e, err := work.Parse(l.Body); err == nil {
		r.answered(&e.Msg)
	}
}

// find returns the node with this name, or nil for a client.
func (r *round) find(name string) *node {
	for _, m := range r.nodes {
		if m.name == name {
			return m
		}
	}
	return nil
}
