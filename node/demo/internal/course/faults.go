package course

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/wire"
)

// faults are the failures that a request asks for.
type faults struct {
	crashAfter     core.MsgType
	crashBefore    core.MsgType // MsgCommit: before it sends either outcome
	partitionAfter core.MsgType
	partitioned    core.Set
	wait           time.Duration // until another proposer takes over
}

// faultPoint is a protocol step at which a coordinator crashes, or a partition begins.
type faultPoint struct {
	name          string
	after, before core.MsgType
}

// The fault points that a request can name. A proposer that crashes after promise has a quorum of
// promises, and proposes nothing. One that crashes after accepted has sent no outcome.
var (
	coordinatorFaultPoints = []faultPoint{
		{"can_commit", core.MsgPrepare, core.NoMsg},
		{"prepare", core.MsgPrepare, core.NoMsg},
		{"pre_commit", core.MsgPreCommit, core.NoMsg},
	}
	proposerFaultPoints = []faultPoint{
		{"prepare", core.MsgPhase1a, core.NoMsg},
		{"promise", core.NoMsg, core.MsgPhase2a},
		{"accept", core.MsgPhase2a, core.NoMsg},
		{"accepted", core.NoMsg, core.MsgCommit},
	}
)

// find returns the fault point that a field names, or the zero value if the field is empty.
func find(moments []faultPoint, field, value string) (faultPoint, error) {
	if value == "" {
		return faultPoint{}, nil
	}
	var names []string
	for _, m := range moments {
		if m.name == value {
			return m, nil
		}
		names = append(names, m.name)
	}
	return faultPoint{}, wire.Errorf(wire.NotSupported, "%s %.40q: want %s", field, value,
		strings.Join(names, ", "))
}

// faults reads the failures that a request asks for.
func (r *request) faults(members []string) (faults, error) {
	crash, err := find(coordinatorFaultPoints, "crash_coordinator_after", r.CrashCoordinatorAfter)
	if err == nil && r.CrashProposerAfter != "" {
		crash, err = find(proposerFaultPoints, "crash_proposer_after", r.CrashProposerAfter)
	}
	if err != nil {
		return faults{}, err
	}
	partition, err := find(coordinatorFaultPoints, "partition_after", r.PartitionAfter)
	if err != nil {
		return faults{}, err
	}
	f := faults{
		crashAfter: crash.after, crashBefore: crash.before, partitionAfter: partition.after,
	}
	for _, name := range r.PartitionedParticipants {
		i := slices.Index(members, name)
		if i < 0 {
			return f, wire.Errorf(wire.MalformedRequest,
				"partitioned_participants: %.40q is not a participant", name)
		}
		f.partitioned = f.partitioned.With(uint8(i + 1))
	}
	return f, nil
}

// reportUnreachable warns about each fault that waits for a message that the protocol never sends.
// The transaction would commit, and seem to have survived the fault.
func (f faults) reportUnreachable(protocol string, participants int, warn func(error)) {
	waitsFor := func(t core.MsgType) bool {
		return f.crashAfter == t || f.crashBefore == t || f.partitionAfter == t
	}
	if protocol != paxosCommit && (waitsFor(core.MsgPhase1a) || waitsFor(core.MsgPhase2a)) {
		warn(fmt.Errorf("ignoring crash_proposer_after, because %s has no proposer: "+
			"use only crash_coordinator_after, or send paxos_commit_begin", protocol))
	}
	if protocol != threePhase && waitsFor(core.MsgPreCommit) {
		warn(fmt.Errorf("ignoring the fault after pre_commit, because %s has no such phase: "+
			"use prepare", protocol))
	}
	if participants == 1 && waitsFor(core.MsgPrepare) {
		warn(errors.New("ignoring the fault after prepare or can_commit, because the client itself " +
			"asks the only participant: use two participants"))
	}
}

// The requests that fail and recover an acceptor.
const (
	crashAcceptor     = "crash_acceptor"
	partitionAcceptor = "partition_acceptor"
	recoverAcceptor   = "recover_acceptor"
)

// failAcceptor fails an acceptor in every deployment that includes it, including future ones, until
// a request recovers it.
func (s *Session) failAcceptor(l *wire.Line, h *wire.Head, r *request) error {
	if s.config.Apart {
		return wire.Errorf(wire.NotSupported, "%s: with --apart, stop the node of the acceptor", h.Type)
	}
	known := slices.Clone(s.acceptors(nil))
	for _, p := range s.deployments {
		known = append(known, p.acceptors...)
	}
	if !slices.Contains(known, r.Acceptor) {
		slices.Sort(known)
		return wire.Errorf(wire.MalformedRequest, "%s: unknown acceptor %.40q: want one of %.200s",
			h.Type, r.Acceptor, strings.Join(slices.Compact(known), ", "))
	}
	for _, p := range s.deployments {
		if err := p.fail(r.Acceptor, h.Type); err != nil {
			return err
		}
	}
	s.failed[r.Acceptor] = h.Type
	if h.Type == recoverAcceptor {
		delete(s.failed, r.Acceptor)
		s.reopenUndecided()
	}
	s.config.Reply(l, h, func(head wire.ReplyHead) any { return head })
	return nil
}

// fail applies a fault request to the named acceptor, if it exists. Errors come from its log.
func (p *deployment) fail(acceptor, request string) error {
	for i, name := range p.acceptors {
		r := core.Role{Kind: core.Acceptor, ID: uint8(i + 1)}
		if name != acceptor || p.layout.NodeOf(r) == 0 { // 2pc has none
			continue
		}
		proc := p.procs[p.layout.NodeOf(r)-1]
		var err error
		switch request {
		case crashAcceptor:
			if proc.Up() {
				err = proc.Crash()
			}
		case partitionAcceptor:
			p.cutOff = p.cutOff.With(r.ID)
		default:
			p.cutOff = p.cutOff.Without(r.ID)
			if !proc.Up() {
				err = proc.Start()
			}
		}
		if err != nil {
			return fmt.Errorf("course: %s: %w", acceptor, err)
		}
	}
	return nil
}

// injectFaults triggers the faults of a transaction. For example, "after prepare" is when the
// coordinator has sent the last prepare.
func (p *deployment) injectFaults(t *txn, m *core.Message) {
	all := t.members.Len()
	switch m.Type {
	case core.MsgPrepare:
		all-- // the first participant was asked by the client
	case core.MsgPhase1a, core.MsgPhase2a:
		all = p.layout.Acceptors
	default: // one message for each participant
	}
	if t.sent[m.Type] != all {
		return
	}
	if t.faults.crashAfter == m.Type {
		p.crashCoordinator(t)
	}
	if t.faults.partitionAfter == m.Type {
		t.partition, t.cut = true, t.faults.partitioned
	}
}

// crashCoordinator crashes the coordinator after this event. After the participants' timeout the
// second proposer takes over, unless a request has started it earlier. Otherwise a transaction
// would block on one process, with all acceptors alive.
func (p *deployment) crashCoordinator(t *txn) {
	p.host.Do(func() {
		proc := p.procs[p.coordinator()-1]
		if !proc.Up() {
			return
		}
		if err := proc.Crash(); err != nil {
			p.report(err)
		}
		if p.standby == 0 {
			return
		}
		time.AfterFunc(t.faults.wait, func() {
			p.host.Do(func() {
				if err := p.recover(); err != nil {
					p.host.Fail(err)
				}
			})
		})
	})
}

// restartCoordinator restarts a crashed coordinator for the next transaction, so that one crash
// does not disable the node. An error comes from its log, or is a *wire.Error: in 2pc and 3pc the
// participants must first learn of the new incarnation, or the coordinator would abort their votes.
func (p *deployment) restartCoordinator() error {
	first := p.procs[p.coordinator()-1]
	if first.Up() || !p.mine(p.layout.Coordinator(0)) {
		return nil
	}
	if err := first.Start(); err != nil || p.standby != 0 {
		return err
	}
	return wire.Errorf(wire.TemporarilyUnavailable,
		"the coordinator is restarting after a crash: retry in a few seconds")
}

// isLost reports whether a partition separates the sender and the receiver.
func (p *deployment) isLost(t *txn, m *core.Message) bool {
	for _, r := range []core.Role{m.From, m.To} {
		if r.Kind == core.Acceptor && p.cutOff.Has(r.ID) {
			return true
		}
	}
	far := func(r core.Role) bool { return r.Kind == core.RM && t.cut.Has(r.ID) }
	return t != nil && t.partition && far(m.From) != far(m.To)
}
