package costs

import (
	"errors"
	"fmt"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/harness"
)

// Errors of Count.
var (
	// ErrPlacement means that the protocol's roles cannot be placed as requested.
	ErrPlacement = errors.New("costs: invalid placement")
	// ErrNotCommitted means that the failure-free run did not commit.
	ErrNotCommitted = errors.New("costs: the transaction was not committed")
)

// Placement specifies which roles share nodes. The zero value means none.
type Placement uint8

// The placements of section 5 of the paper.
const (
	NoPlacement      Placement = iota
	Apart                      // every role on a node of its own
	LeaderOnAcceptor           // the leader on the node of acceptor 1
	CoLocated                  // acceptor i on the node of rm i, and the coordinator on that of rm 1
	numPlacements
)

// Placements returns all placements.
func Placements() []Placement { return []Placement{Apart, LeaderOnAcceptor, CoLocated} }

// String returns apart, leader-on-acceptor or co-located.
func (p Placement) String() string {
	if p >= numPlacements {
		return fmt.Sprintf("placement%d", uint8(p))
	}
	return [...]string{"none", "apart", "leader-on-acceptor", "co-located"}[p]
}

// Costs are the costs of one transaction, as defined in the package comment.
type Costs struct {
	Messages    int
	Delays      int
	Writes      int
	WriteDelays int
}

// NewConfig returns a configuration with one leader, and one transaction in which all resource
// managers participate. To tolerate F faults it has 2F+1 acceptors, or 2F+1 replicas of each role,
// if the protocol uses them. The errors are ErrPlacement and harness.ErrConfig.
func NewConfig(
	p core.Protocol, options uint32, at Placement, rms, faults int,
) (*harness.Config, error) {
	l, err := layout(p, at, rms, faults)
	if err != nil {
		return nil, err
	}
	l.Options = options
	work := bank.Work{Read: bank.FullSet(rms)}
	cfg := &harness.Config{
		Protocol: p, Layout: *l, Timing: harness.Asynchronous, Accounts: rms, Opening: 100,
		Txns: []checker.Txn{{
			ID: core.TxID{Origin: 1, Seq: 1}, RM: 1, Members: core.FullSet(rms), Work: work,
		}},
	}
	return cfg, cfg.Validate()
}

// Count runs the transaction of a configuration from NewConfig, and returns its costs. The error is
// ErrNotCommitted.
func Count(cfg *harness.Config) (Costs, error) {
	byMessages, err := run(cfg, 1, 0)
	if err != nil {
		return Costs{}, err
	}
	byWrites, err := run(cfg, 0, 1)
	if err != nil {
		return Costs{}, err
	}
	return Costs{
		Messages: byMessages.messages, Delays: byMessages.learned,
		Writes: byMessages.writes, WriteDelays: byWrites.learned,
	}, nil
}

// layout returns the system of NewConfig.
func layout(p core.Protocol, at Placement, rms, faults int) (*core.Layout, error) {
	least, most := p.Limits()
	copies := 2*faults + 1
	sizes := core.Sizes{RMs: rms, Leaders: min(1, most.Leaders), TMs: min(1, most.TMs)}
	if most.Acceptors > 0 {
		sizes.Acceptors = copies
	}
	if most.Replicas > 0 {
		sizes.Replicas = copies
	}
	if err := sizes.Check(least, most); err != nil {
		return nil, fmt.Errorf("%w: %s with %d faults: %w", ErrPlacement, p.Name(), faults, err)
	}
	l := &core.Layout{Sizes: sizes}
	for _, r := range sizes.AppendRoles(nil) {
		if r.Kind == core.Resource { // databases are not counted, so any node will do
			l.Place(r, 1)
			continue
		}
		host, err := at.host(r, &sizes, faults)
		if err != nil {
			return nil, fmt.Errorf("%w: %s: %w", ErrPlacement, at, err)
		}
		n := l.NodeOf(host)
		if n == 0 {
			n = core.NodeID(l.Nodes + 1)
		}
		l.Place(r, n)
	}
	if err := p.Validate(l); err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrPlacement, at, err)
	}
	return l, nil
}

// host returns the role with which a role shares a node, or the zero role if it has its own node.
func (p Placement) host(r core.Role, s *core.Sizes, faults int) (core.Role, error) {
	rm := func(i int) core.Role { return s.ReplicaOf(core.Role{Kind: core.RM, ID: uint8(i)}, 0) }
	coordinates := r == s.Coordinator(0)
	switch {
	case p == CoLocated && s.Acceptors > 0 && faults+1 > s.RMs:
		return r, fmt.Errorf("%d acceptors are used, and there are %d resource managers", faults+1,
			s.RMs)
	case p == LeaderOnAcceptor && s.Acceptors == 0,
		p == CoLocated && (s.Replicas > 0 || s.Coordinators() == 0):
		return r, errors.New("the protocol has no such roles")
	case p == CoLocated && coordinates:
		return rm(1), nil
	case p == CoLocated && r.Kind == core.Acceptor && int(r.ID) <= s.RMs:
		return rm(int(r.ID)), nil
	case p == LeaderOnAcceptor && coordinates:
		return core.Role{Kind: core.Acceptor, ID: 1}, nil
	}
	return core.Role{}, nil
}

// Counts reports whether the paper counts a message. It excludes those of clients and databases,
// those within a node, and those sent after the outcome is known.
func Counts(l *core.Layout, m *core.Message) bool {
	for _, r := range [...]core.Role{m.From, m.To} {
		if r.Kind == core.Client || r.Kind == core.Resource {
			return false
		}
	}
	switch m.Type {
	case core.MsgRequest, core.MsgDone, core.MsgForget, core.MsgForgotten:
		return false
	default:
		return l.NodeOf(m.From) != l.NodeOf(m.To)
	}
}
