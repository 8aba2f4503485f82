package fuzz

import (
	"cmp"

	"paxoscommit/core"
	"paxoscommit/harness"
)

// quorumGroup returns the size of the largest group that may form quorums for the first
// transaction.
func quorumGroup(c *harness.Config) int {
	l := &c.Layout
	return max(c.Txns[0].Members.Len(), cmp.Or(l.Acceptors, l.Leaders), l.Replicas)
}

// seat returns the number of a role among those that can form a quorum with it.
func seat(r core.Role) uint8 { return cmp.Or(r.Replica, r.ID) }

// roleSet holds the seats of each kind of role.
type roleSet [core.NumRoleKinds]core.Set

func (s *roleSet) has(r core.Role) bool { return s[r.Kind].Has(seat(r)) }

func (s *roleSet) add(r core.Role) { s[r.Kind] = s[r.Kind].With(seat(r)) }

func (r *runner) isReplicated(kind core.RoleKind) bool {
	return r.config.Layout.Replicas > 0 && (kind == core.RM || kind == core.TM)
}

// seats returns the roles of a kind that can form a quorum.
func (r *runner) seats(kind core.RoleKind) core.Set {
	switch c := &r.config; {
	case r.isReplicated(kind):
		return core.FullSet(c.Layout.Replicas)
	case kind == core.RM && len(c.Txns) == 1:
		return c.Txns[0].Members
	default:
		return core.FullSet(c.Layout.Count(kind))
	}
}

// excludesPairs reports whether the protocol needs more than two roles of a kind. Most schedules
// split a pair into halves by chance. A larger even group needs the help of drawQuorum.
func (r *runner) excludesPairs(kind core.RoleKind) bool {
	if r.isReplicated(kind) {
		return r.drawer.least.Replicas > 2
	}
	return r.drawer.least.Count(kind) > 2
}

// drawQuorum leaves out some roles of each kind: the silenced ones, then the shunned ones, then
// any. Usually a bare majority remains. Other sizes test protocols with other quorums, and those
// that miscount.
func (r *runner) drawQuorum(q *round) {
	for _, kind := range [...]core.RoleKind{core.RM, core.Acceptor, core.Leader, core.TM} {
		seats := r.seats(kind)
		n := seats.Len()
		if n == 0 {
			continue
		}
		missing, absent := (n-1)/2, core.Set(0)
		if r.oneIn(8) || n < 3 && r.oneIn(3) {
			missing = r.intN(n + 1)
		} else if n%2 == 0 && r.excludesPairs(kind) && r.oneIn(2) {
			missing = n / 2
		}
		for _, role := range [...]core.Role{q.starter, q.peer} {
			if role.Kind == kind {
				seats = seats.Without(seat(role))
			}
		}
		for s := seats; s != 0 && !r.isReplicated(kind); s &= s - 1 {
			if r.isSilenced(core.Role{Kind: kind, ID: s.First()}) {
				absent = absent.With(s.First())
			}
		}
		for absent.Len() < missing && absent != seats {
			present := seats &^ absent
			absent = absent.With(pick(r.rng, cmp.Or(present&r.shunned[kind], present)))
		}
		q.absent[kind] = absent
	}
}
