package fuzz_test

import (
	"errors"
	"strings"
	"testing"

	"paxoscommit/checker"
	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"
)

// proud is Paxos Commit with a false custom invariant: at most a given number of leaders start a
// ballot.
type proud struct {
	paxoscommit.Protocol
	most int
}

func (proud) Name() string      { return "proud" }
func (proud) New() core.Machine { return &counting{Machine: paxoscommit.Protocol{}.New()} }

func (p proud) Invariant(machines []core.Machine) error {
	leads := 0
	for _, m := range machines {
		if m != nil && m.(*counting).leads {
			leads++
		}
	}
	if leads > p.most {
		return errors.New("too many leaders have begun a ballot")
	}
	return nil
}

// counting is a machine that records whether it has started a ballot since its last restart.
type counting struct {
	core.Machine
	leads bool
}

func (c *counting) Reset(l *core.Layout, n core.NodeID) { c.leads = false; c.Machine.Reset(l, n) }

func (c *counting) CopyFrom(src core.Machine) {
	c.leads = src.(*counting).leads
	c.Machine.CopyFrom(src.(*counting).Machine)
}

func (c *counting) AppendKey(dst []byte) []byte {
	if c.leads {
		dst = append(dst, 1)
	}
	return c.Machine.AppendKey(append(dst, 0))
}

func (c *counting) Step(in *core.Input, out *core.Output) error {
	err := c.Machine.Step(in, out)
	for i := range out.Records {
		c.leads = c.leads || in.Type != core.InputRecord && out.Records[i].Type == core.RecordBallot
	}
	return err
}

func TestCustomInvariantIsCheckedAfterEveryStep(t *testing.T) {
	text := failureOf(t, proud{most: 1}, fuzz.Options{Seed: 1, CheckRuns: 2000})
	contains(t, text, "Invariant at step ")
	contains(t, text, "too many leaders have begun a ballot")
	contains(t, text, "expect Invariant\n")
	_, schedule, _ := strings.Cut(text, "fuzz.Regress(t, `\n")
	schedule, _, _ = strings.Cut(schedule, "`")
	known := []core.Protocol{proud{most: 1}}
	s, err := harness.ParseSchedule("failure", strings.NewReader(schedule), known)
	if err != nil {
		t.Fatal(err)
	}
	if r := harness.Replay(s); r.Violation == nil || r.Violation.Property != checker.Invariant ||
		len(s.Actions) > 8 {
		t.Fatalf("%v, of %d actions", r, len(s.Actions))
	}
}

func TestExploreChecksCustomInvariant(t *testing.T) {
	for takeovers := range 2 {
		c, err := explore.NewConfig(proud{}, explore.Size{
			RMs: 1, Acceptors: 1, Leaders: 1, Takeovers: takeovers,
		})
		if err != nil {
			t.Fatal(err)
		}
		r, err := explore.Explore(c, mc.Options{Workers: 1})
		if err != nil || !r.Complete && r.Violation == nil {
			t.Fatal(r, err)
		}
		v := r.Violation
		if (v != nil) != (takeovers == 1) || v != nil && v.Property != checker.Invariant {
			t.Fatalf("%d: %v, %+v", takeovers, v, r)
		}
	}
}
