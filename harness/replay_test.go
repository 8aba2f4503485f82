package harness_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker"
	"paxoscommit/checker/history"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/twophase"
	"paxoscommit/harness"
)

func TestReplayThatSkipsDoesNotPass(t *testing.T) {
	s := parse(t, strings.Replace(good, "deliver cl1->rm1 request tx=c1.1\n", "", 1))
	r := harness.Replay(s)
	require.Equal(t, checker.Unknown, r.Verdict())
	require.False(t, r.Passed())
	require.Equal(t, []int{2, 3, 4, 5, 7}, r.Skipped, "what the missing action would have caused")
	require.Len(t, r.Taken, 3)
	require.Equal(t, []string{
		"replay diverged at line 14, which is not enabled: deliver rm1->res1 prepare tx=c1.1",
		"replay diverged at line 15, which is not enabled: deliver res1->rm1 vote tx=c1.1 val=prepared",
		"replay diverged at line 16, which is not enabled: " +
			"deliver rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared begin",
		"replay diverged at line 17, which is not enabled: sync n1",
	}, strings.Split(r.String(), "\n"))
}

func TestReplayOfNothingDoesNotPass(t *testing.T) {
	s := parse(t, strings.Replace(good, "expect NonBlocking\nreach crash\n", "", 1))
	all := s.Actions
	s.Actions = nil
	r := harness.Replay(s)
	require.Equal(t, checker.Unknown, r.Verdict(), "no action")
	require.Equal(t, "no action was taken", r.String())

	for _, l := range all[1:7] { // none is enabled without the first
		l.Optional = true
		s.Actions = append(s.Actions, l)
	}
	r = harness.Replay(s)
	require.Len(t, r.Skipped, len(s.Actions))
	require.Equal(t, checker.Unknown, r.Verdict(), "every action skipped")
	require.Equal(t, "no action was taken", r.String())
}

func TestReplayReportsWhyHistoryWasNotChecked(t *testing.T) {
	r := harness.Replay(parse(t, good))
	r.Unknown, r.Err = true, history.ErrDisagree
	require.Equal(t, checker.Unknown, r.Verdict())
	require.Equal(t, history.ErrDisagree.Error(), r.String())
	r.Err = nil
	require.Equal(t, "the client history could not be checked within the budget", r.String())
}

// A disk syncs one record at a time. Messages gated on the first are sent, and a crash loses the
// second.
func TestSyncCompletesTheOldestRecord(t *testing.T) {
	s := parse(t, `paxoscommit schedule 2
protocol paxos-commit
timing asynchronous
node n1 rm1
node n2 acc1
node n3 ldr1
accounts 2 opening 100
txn c1.1 rm1 {"read":["a"]}
txn c2.1 rm1 {"read":["b"]}
begin cl1
begin cl2
deliver cl1->rm1 request tx=c1.1
deliver cl2->rm1 request tx=c2.1
deliver rm1->res1 prepare tx=c1.1
deliver rm1->res1 prepare tx=c2.1
deliver res1->rm1 vote tx=c2.1 val=prepared
deliver res1->rm1 vote tx=c1.1 val=prepared
deliver rm1->acc1 phase2a tx=c2.1 bal=0 ins=1 val=prepared
deliver rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared
sync n2
deliver acc1->ldr1 phase2b tx=c2.1 bal=0 ins=1 val=prepared
deliver acc1->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared
crash n2
restart n2
sync n2
end
`)
	r := harness.Replay(s)
	require.Nil(t, r.Violation)
	require.Equal(t, []int{12, 15}, r.Skipped, "nothing of c1.1 was sent, and nothing survived")
}

// A client that gave up on a transaction continues in a new epoch, because that transaction may
// never finish.
func TestClientStartsNewEpochAfterGivingUp(t *testing.T) {
	text := `paxoscommit schedule 2
protocol paxos-commit
timing asynchronous
node n1 rm1 acc1 ldr1
accounts 1 opening 100
txn c1.1 rm1 {"read":["a"]}
txn c1.2 rm1 {"read":["a"]}
txn c1e1.1 rm1 {"read":["a"]}
txn c1e1.2 rm1 {"read":["a"]}
begin cl1
giveup cl1
begin cl1
deliver cl1->rm1 request tx=c1e1.1
deliver rm1->res1 prepare tx=c1e1.1
giveup cl1
settle
end
`
	s := parse(t, text)
	require.Equal(t, text, s.String())
	r := harness.Replay(s)
	require.Equal(t, checker.Holds, r.Verdict(), r)
	s = parse(t, strings.Replace(text, "settle", "begin cl1", 1))
	require.False(t, harness.Replay(s).Passed(), "there is no third epoch")
	_, err := harness.ParseSchedule("file", strings.NewReader(
		strings.Replace(text, "c1e1.1 rm1", "c1e2.1 rm1", 1)), protocols())
	require.ErrorContains(t, err, "clients, epochs and sequence numbers must be consecutive")
}

// Different machine outputs give different hashes, even if only the reason for ignoring a message
// differs.
func TestHashCoversMachineOutputs(t *testing.T) {
	s := parse(t, good)
	honest := harness.Replay(s)
	s.Config.Protocol = &mutant{name: "evasive", mutate: func(_ *core.Input, out *core.Output) {
		out.Dropped = append(out.Dropped, core.Drop{Reason: core.DropStale})
	}}
	evasive := harness.Replay(s)
	require.Equal(t, honest.Taken, evasive.Taken)
	require.NotEqual(t, honest.Hash, evasive.Hash)
}

// A panic outside a machine is not a Contract violation.
func TestReplayPropagatesObserverPanic(t *testing.T) {
	require.PanicsWithValue(t, "mine", func() {
		harness.ReplaySteps(parse(t, good), func(*harness.Step) { panic("mine") })
	})
}

func TestReplayMaySkipWhatIsOptional(t *testing.T) {
	r := harness.Replay(parse(t, good))
	require.Equal(t, []int{8}, r.Skipped)
	require.True(t, r.Passed())
	require.Equal(t, "passed", r.String())
}

// unsynced lacks the `sync n2` that its last action needs.
const unsynced = `paxoscommit schedule 2
protocol paxos-commit
timing asynchronous
node n1 rm1
node n2 acc1
node n3 ldr1
accounts 1 opening 100
txn c1.1 rm1 {"transfer":1,"from":"a","to":"a"}
expect Consistency
begin cl1
deliver cl1->rm1 request tx=c1.1
deliver rm1->res1 prepare tx=c1.1
deliver res1->rm1 vote tx=c1.1 val=prepared
deliver rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared
deliver acc1->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared
`

// A fixed protocol may write a record that the buggy one did not.
func TestRegressionReplayInsertsNeededSyncs(t *testing.T) {
	require.Equal(t, []int{5}, harness.Replay(parse(t, unsynced+"end\n")).Skipped)
	r := harness.Replay(parse(t, unsynced+"? sync n2\nend\n"))
	require.Equal(t, []int{6}, r.Skipped, "everything is already synced")
	require.Equal(t, harness.Action{Type: harness.Sync, Node: 2}, r.Taken[5])
	require.True(t, r.Passed())
}

// A fixed protocol may name a branch differently, or not at all.
func TestRegressionReplayIgnoresBranchNames(t *testing.T) {
	const prepare = "deliver rm1->res1 prepare tx=c1.1"
	text := strings.Replace(unsynced, prepare, prepare+" branch=7", 1)
	require.Len(t, harness.Replay(parse(t, text+"end\n")).Skipped, 4)
	require.True(t, harness.Replay(parse(t, text+"? sync n2\nend\n")).Passed())
	text = strings.Replace(text, prepare, "? "+prepare, 1)
	require.True(t, harness.Replay(parse(t, text+"end\n")).Passed())
}

// A replay inserts the syncs that an action needs, but not after Stop is set.
func TestAStoppedReplayEnds(t *testing.T) {
	s := parse(t, unsynced+"? sync n2\nend\n")
	s.Config.Stop = &atomic.Bool{}
	steps := 0
	harness.ReplaySteps(s, func(*harness.Step) {
		steps++
		s.Config.Stop.Store(steps == 5)
	})
	require.Less(t, steps, 10)
}

// After Stop is set no action executes, not even in the liveness phase.
func TestNothingHappensAfterAStop(t *testing.T) {
	for last := 1; last < 8; last++ {
		c := parse(t, unsynced+"end\n").Config
		c.Stop = &atomic.Bool{}
		w, steps := harness.NewWorld(&c), 0
		require.NoError(t, w.Apply(harness.Action{
			Type: harness.Begin, Role: core.Role{Kind: core.Client, ID: 1},
		}))
		w.Settle(func(harness.Action) {
			steps++
			c.Stop.Store(steps == last)
		})
		require.Equal(t, last, steps)
	}
}

func TestReplayThatMissesAMilestoneDoesNotPass(t *testing.T) {
	text := strings.Replace(good, "reach crash", "reach crash\nreach death", 1)
	r := harness.Replay(parse(t, text))
	require.Equal(t, checker.Unknown, r.Verdict())
	require.Equal(t, []checker.Milestone{checker.SawDeath}, r.Missed)
	require.Equal(t, "milestone death was not reached", r.String())
}

func TestReplayWithViolationDoesNotPass(t *testing.T) {
	m, _ := harness.Minimize(failure(t, panicsOnQuery(), 0), budget)
	r := harness.Replay(m)
	require.Equal(t, checker.Violated, r.Verdict())
	require.Regexp(t,
		`^Contract at step 2: panic: no answer, at mutants_test.go:\d+, mutants_test.go:\d+$`, r.String())
	require.Len(t, r.Taken, 3, "the action that panics is one that happened")
}

func TestReplayRunsLivenessPhaseAfterSettle(t *testing.T) {
	s := parse(t, strings.Replace(good, "expect NonBlocking\n", "", 1))
	short := harness.Replay(s)
	require.Equal(t, 8, short.Steps)
	s.Actions = append(s.Actions, harness.Line{Action: harness.Action{Type: harness.Settle}})
	long := harness.Replay(s)
	require.Greater(t, long.Steps, short.Steps+10)
	require.True(t, long.Reached.Has(checker.SawCommit) || long.Reached.Has(checker.SawAbort))
}

func TestReplayOfAFailureFailsTheSameWay(t *testing.T) {
	for _, p := range allMutants() {
		s := failure(t, p, 3)
		r := harness.Replay(s)
		require.Empty(t, r.Skipped)
		require.Equal(t, s.Expect, r.Violation.Property)

		text := strings.NewReader(s.String())
		again, err := harness.ParseSchedule("file", text, append(protocols(), p))
		require.NoError(t, err)
		require.Equal(t, r.Hash, harness.Replay(again).Hash)
	}
}

func TestStepStringListsEffects(t *testing.T) {
	var steps []string
	harness.ReplaySteps(parse(t, good), func(s *harness.Step) {
		if s.Index >= 0 {
			steps = append(steps, s.String())
		}
	})
	require.Len(t, steps, 9)
	require.Equal(t, `begin cl1
    send   cl1->rm1 request tx=c1.1`, steps[0])
	require.Equal(t, `deliver rm1->acc1 phase2a tx=c1.1 bal=0 ins=1 val=prepared begin
    write  acc1 acceptor tx=c1.1 mbal=0 bal=0 ins=1 val=prepared
    hold   acc1->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared`, steps[5])
	require.Equal(t, `sync n1
    send   acc1->ldr1 phase2b tx=c1.1 bal=0 ins=1 val=prepared`, steps[6])
	require.Equal(t, `sync n2
    skipped: not enabled`, steps[8])
}

// This layout has the maximum number of resource managers.
func TestReplayShowsTheStepsOfManyNodes(t *testing.T) {
	c := harness.Config{
		Protocol: paxoscommit.Protocol{}, Timing: harness.Asynchronous, Accounts: 1, Opening: 100,
		Txns: []checker.Txn{{
			ID: core.TxID{Origin: 1, Seq: 1}, RM: 1, Members: core.SetOf(1),
			Work: bank.Work{Read: bank.SetOf(1)},
		}},
	}
	l, err := core.NewLayout(core.Sizes{RMs: core.MaxRMs, Acceptors: 3, Leaders: 1})
	require.NoError(t, err)
	c.Layout = *l
	durable := 0
	r := harness.ReplaySteps(&harness.Schedule{Config: c, Actions: []harness.Line{
		{Action: harness.Action{Type: harness.Begin, Role: core.Role{Kind: core.Client, ID: 1}}},
		{Action: harness.Action{Type: harness.Settle}},
	}}, func(s *harness.Step) { durable += len(s.Durable) })
	require.True(t, r.Passed(), "%v", r)
	require.Greater(t, durable, 3, "two acceptors that accept and forget")
}

// Messages inside a node are not lost, except one to a database whose sender has crashed.
func TestAMessageToADatabaseMayBeLostOnlyWithItsSender(t *testing.T) {
	r := harness.Replay(parse(t, `paxoscommit schedule 2
protocol paxos-commit
timing asynchronous
node n1 rm1
node n2 acc1 ldr1
accounts 1 opening 100
txn c1.1 rm1 {"read":["a"]}
begin cl1
deliver cl1->rm1 request tx=c1.1
drop rm1->res1 prepare tx=c1.1
crash n1
drop rm1->res1 prepare tx=c1.1
deliver rm1->res1 prepare tx=c1.1
end
`))
	require.Equal(t, []int{2, 5}, r.Skipped)
}

// In the synchronous timing, no process is suspected while one of its messages can still arrive,
// and none retransmits before the system is quiescent.
func TestSynchronousTimeoutWaitsForInFlightMessages(t *testing.T) {
	s := parse(t, `paxoscommit schedule 2
protocol 2pc
timing synchronous
node n1 rm1
node n2 rm2
node n3 tm1
accounts 2 opening 100
txn c1.1 rm1 {"read":["a","b"]}
begin cl1
deliver cl1->rm1 request tx=c1.1
deliver rm1->res1 prepare tx=c1.1
deliver res1->rm1 vote tx=c1.1 val=prepared
fire rm1 retry tx=c1.1
deliver rm1->tm1 vote tx=c1.1 val=prepared
deliver tm1->rm2 prepare tx=c1.1
deliver rm2->res2 prepare tx=c1.1
deliver res2->rm2 vote tx=c1.1 val=prepared
die n2
fire tm1 takeover tx=c1.1
drop rm2->tm1 vote tx=c1.1 val=prepared
fire tm1 takeover tx=c1.1
end
`, twophase.Protocol{})
	require.Equal(t, []int{4, 10}, harness.Replay(s).Skipped)
}

// A schedule may spell out its liveness phase. Its replay gets no more steps to decide than the
// original run had.
func TestExplicitLivenessPhaseGetsNoExtraSteps(t *testing.T) {
	for seed := range few(8) {
		whole := failure(t, withholdsOutcome(), seed)
		end := slices.IndexFunc(whole.Actions, func(l harness.Line) bool {
			return l.Action.Type == harness.Settle
		})
		require.Positive(t, end)
		short := *whole
		short.Actions = whole.Actions[:end+1]
		require.Greater(t, len(whole.Actions), len(short.Actions))
		require.Equal(t, harness.Replay(&short).Violation, harness.Replay(whole).Violation)
	}
}
