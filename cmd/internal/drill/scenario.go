package drill

import (
	"slices"

	"paxoscommit/core"
	"paxoscommit/harness"
)

// Scenario is a failure that demonstrates a guarantee or a limit of a protocol.
type Scenario struct {
	Title    string
	Protocol string // its name, or a prefix of several names
	Sizes    core.Sizes
	Happens  string // the failure, in a sentence
	Why      string // the reason for the result, in a sentence
	When     When
	Failure  func(c *harness.Config) Failure
}

// Scenarios returns the five scenarios, in teaching order.
func Scenarios() []Scenario {
	two, five := core.Sizes{RMs: 2}, core.Sizes{RMs: 2, Acceptors: 5, Leaders: 2}
	return []Scenario{
		{
			Title: "2PC: the coordinator crashes after all have prepared", Protocol: "2pc",
			Sizes: two, When: before(core.MsgCommit), Failure: CoordinatorDies,
			Happens: "tm1 crashes before it has sent the outcome",
			Why: "Each resource manager has promised to commit if it is told to, so it is in doubt and " +
				"blocks: it may neither commit nor abort on its own.",
		},
		{
			Title: "3PC: the coordinator crashes after pre-commit has reached all", Protocol: "3pc",
			Sizes: two, When: after(core.MsgPreCommit, 2), Failure: CoordinatorDies,
			Happens: "tm1 crashes after pre-commit has reached rm1 and rm2",
			Why: "A pre-committed resource manager knows that all votes were yes, so the survivors can " +
				"commit without the coordinator.",
		},
		{
			Title: "3PC: a partition after pre-commit has reached one of two", Protocol: "3pc",
			Sizes: two, When: after(core.MsgPreCommit, 1), Failure: RM2CutOff,
			Happens: "rm2 is partitioned from tm1 and rm1 before pre-commit has reached it",
			Why: "rm2 cannot tell a partition from a crashed coordinator, so it aborts while the other " +
				"side commits, which violates atomicity.",
		},
		{
			Title: "Paxos Commit: one of five acceptors crashes", Protocol: "paxos-commit",
			Sizes: five, When: before(core.MsgPhase2b),
			Failure: func(*harness.Config) Failure { return Failure{Die: roles(core.Acceptor, 1)} },
			Happens: "acc1 crashes before any acceptor has responded",
			Why: "Three of five acceptors are a quorum, and any quorum knows every vote that was ever " +
				"chosen.",
		},
		{
			Title: "Paxos Commit: five acceptors are partitioned 3 and 2", Protocol: "paxos-commit",
			Sizes: five, When: before(core.MsgPhase2b),
			Failure: func(*harness.Config) Failure {
				return Failure{Cut: slices.Concat(roles(core.Acceptor, 4, 5), roles(core.RM, 2),
					roles(core.Leader, 2))}
			},
			Happens: "rm2, ldr2, acc4 and acc5 are partitioned away after all votes have reached three of " +
				"the five acceptors",
			Why: "The side with a quorum commits. The side with two acceptors blocks, because it cannot " +
				"know what the quorum has chosen.",
		},
	}
}

func roles(kind core.RoleKind, ids ...uint8) []core.Role {
	var list []core.Role
	for _, id := range ids {
		list = append(list, core.Role{Kind: kind, ID: id})
	}
	return list
}

// CoordinatorDies crashes the coordinator permanently. In a protocol without one it crashes the
// last resource, if there is one, and otherwise rm1, which the client talks to.
func CoordinatorDies(c *harness.Config) Failure {
	rm := core.Role{Kind: core.RM, ID: 1}
	switch {
	case c.Layout.Coordinators() > 0:
		return Failure{Die: []core.Role{c.Layout.Coordinator(0)}}
	case core.IsRowKeeper(c.Protocol):
		rm.ID = uint8(c.Layout.RMs)
	}
	return Failure{Die: []core.Role{c.Layout.ReplicaOf(rm, 0)}}
}

// RM2CutOff partitions rm2, with its replicas and its database, from all other nodes.
func RM2CutOff(c *harness.Config) Failure {
	var far []core.Role
	for _, r := range c.Layout.AppendRoles(nil) {
		if r.ID == 2 && (r.Kind == core.RM || r.Kind == core.Resource) {
			far = append(far, r)
		}
	}
	return Failure{Cut: far}
}

// after injects the failure once n messages of a type have been delivered.
func after(t core.MsgType, n int) When {
	return func(delivered []core.Message, _ *core.Message) bool {
		count := 0
		for i := range delivered {
			if delivered[i].Type == t {
				count++
			}
		}
		return count == n
	}
}

// before injects the failure just before the first message of a type.
func before(t core.MsgType) When {
	return func(_ []core.Message, next *core.Message) bool { return next != nil && next.Type == t }
}

// afterFailure is the minimum number of actions shown after a failure.
const afterFailure = 12

// Told returns the length of the schedule's prefix that is worth showing. The prefix ends once no
// more decisions follow, and each database has received its outcome.
func (r *Result) Told() int {
	return min(max(r.Last+2, r.Failed+afterFailure), len(r.Schedule.Actions))
}
