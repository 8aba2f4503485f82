package fuzz

import (
	"context"
	"fmt"
	"io"
	"slices"

	"paxoscommit/core"
	"paxoscommit/harness"
)

// This file recognizes elections by their timers, without knowing a protocol's messages.

const (
	// minElectorate is the size of the smallest group that has more than one majority.
	minElectorate = 3
	// electionSampleRuns is the number of runs in which a runner looks for an election timer.
	electionSampleRuns = 16
)

// isShared reports whether a timer belongs to no transaction.
func isShared(t core.Timer) bool { return t.Tx == core.TxID{} }

// isElectionTimer reports whether a timer is a failure detector for a group of three or more. It
// belongs to one of the group, or to a controller of leaders. A participant is no controller: it
// watches the leaders only to find one that responds.
func (r *runner) isElectionTimer(t core.Timer) bool {
	group := t.Await.Kind
	mayElect := group == t.Role.Kind || (group == core.Leader && t.Role.Kind != core.RM)
	return t.Kind == core.TimerTakeOver && isShared(t) && mayElect &&
		r.seats(group).Len() >= minElectorate
}

// isPeriodic reports whether a timer is a heartbeat, or starts other work of no transaction.
func (r *runner) isPeriodic(t core.Timer) bool { return isShared(t) && !r.isElectionTimer(t) }

// hasMaintenance reports whether periodic timers of two kinds are armed. One is the heartbeat, and
// the other may change the membership or take a snapshot.
func (r *runner) hasMaintenance() bool {
	timers := r.armed(r.isPeriodic)
	return slices.ContainsFunc(timers, func(t core.Timer) bool { return t.Kind != timers[0].Kind })
}

// appointees returns the leaders that a controller watches. It is empty for any other role.
func (r *runner) appointees(controller core.Role) core.Set {
	for _, t := range r.world.Armed() {
		if t.Role == controller && t.Await.Kind != controller.Kind && r.isElectionTimer(t) {
			return t.Await.IDs & r.seats(core.Leader)
		}
	}
	return 0
}

// sharedTimers returns the kinds of a role's armed timers without a transaction, as a sorted set.
func (r *runner) sharedTimers(role core.Role) []core.TimerKind {
	var kinds []core.TimerKind
	for _, t := range r.world.Armed() {
		if t.Role == role && isShared(t) {
			kinds = append(kinds, t.Kind)
		}
	}
	slices.Sort(kinds)
	return kinds
}

// electorate is what a runner knows about the elections of its protocol.
type electorate struct {
	kind    core.RoleKind // of the roles that election timers watch, or 0
	sampled uint64        // runs
}

// electsLeader reports whether the protocol has a group with election timers.
func (o *Options) electsLeader(ctx context.Context) bool {
	r := newRunner(o)
	defer r.stopWith(ctx)()
	return r.learnElectorate() != 0
}

// hasElections reports whether a group elects a leader in the run that is being drawn.
func (r *runner) hasElections() bool {
	kind := r.learnElectorate()
	return kind != 0 && r.seats(kind).Len() >= minElectorate
}

// learnElectorate returns the kind of the roles that elect a leader, or 0. Like learnSpelling, it
// samples the same runs for every seed and worker. If it is stopped, the next call continues.
func (r *runner) learnElectorate() core.RoleKind {
	e := &r.electorate
	if e.kind != 0 || e.sampled == electionSampleRuns {
		return e.kind
	}
	sampler := r.newSampler()
	observe := func(harness.Action) {
		armed := sampler.world.Armed()
		if i := slices.IndexFunc(armed, sampler.isElectionTimer); i >= 0 && e.kind == 0 {
			e.kind = armed[i].Await.Kind
		}
	}
	for ; e.kind == 0 && e.sampled < electionSampleRuns; e.sampled++ {
		if rarityOf(0, e.sampled) != usual || sampler.resetTo(e.sampled) != nil {
			continue
		}
		sampler.config.Stop = &r.stop
		sampler.schedule(path{root: e.sampled}, observe)
		if r.stop.Load() {
			break
		}
	}
	return e.kind
}

// maxIdleWrites is how often shared timers may cause writes in a fault-free run without a warning.
const maxIdleWrites = 32

const idleWritesWarning = "without a fault, shared timers keep causing log writes, so the runs " +
	"may be very slow. If a healthy leader is being deposed, make its failure detector a " +
	"core.TimerTakeOver, name the watched roles in its core.Await, and restart it on each heartbeat"

// warnOfIdleWrites warns if the logs of a fault-free run keep growing as shared timers fire.
// Usually each liveness phase then has hundreds of elections, and Check seems to hang. It is no
// error, because a correct design may log each heartbeat.
func (o *Options) warnOfIdleWrites(ctx context.Context, w io.Writer) {
	r := newRunner(o).newSampler()
	defer r.stopWith(ctx)()
	writes, changes := 0, 0
	// Run 1 is a baseline. The campaign reports its violations and errors.
	_, _ = r.simulate(path{root: 1}, func(a harness.Action) {
		if a.Type == harness.Fire && isShared(a.Timer) && r.view.LogChanges() != changes {
			changes = r.view.LogChanges()
			writes++
		}
		if writes > maxIdleWrites {
			r.stop.Store(true)
		}
	})
	if writes > maxIdleWrites {
		fmt.Fprintf(w, "%s: %s\n", o.Protocol.Name(), idleWritesWarning)
	}
}
