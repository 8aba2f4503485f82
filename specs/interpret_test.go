package specs

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// allSteps returns each action with each combination of arguments.
func allSteps(s *State) (steps []string) {
	for _, name := range s.Actions() {
		parameters := s.spec.defs[name][0].list[2:]
		for _, b := range (evaluation{interpreter: s.spec}).instances(parameters, bindings{}) {
			step := name
			for _, p := range parameters {
				step += " " + b[p.list[0].atom]
			}
			steps = append(steps, step)
		}
	}
	return steps
}

func TestInterpreterRejectsDisabledSteps(t *testing.T) {
	s := LastResource(2)
	for _, step := range []string{"AddRange", "SyncLast", "Prepare r1", "Sync r1", "Vote r1"} {
		require.Nil(t, s.Step("Resolve r1 Committed"))
		s = s.Step(step)
		require.NotNil(t, s, step)
	}
	require.True(t, s.Holds("voted r1"))
	require.False(t, s.Holds("voted r2"))
	require.Nil(t, s.Step("SendDecide"))
	require.Same(t, s, s.Step("Lock").Step("Unlock"))
	require.Panics(t, func() { s.Step("insertsRange") }, "it is defined, but Next lacks it")
}

// At the end of random runs, z3 and the interpreter find the same steps enabled.
func TestInterpreterAgreesWithZ3(t *testing.T) {
	if testing.Short() {
		t.Skip("the short tests need no z3")
	}
	if _, err := exec.LookPath("z3"); err != nil {
		t.Skip("needs z3: apt-get install z3")
	}
	definitions, _, _ := strings.Cut(lastResourceText, "(push 1)")
	var script strings.Builder
	script.WriteString(definitions + "(declare-fun r1 () RM) (assert (forall ((i RM)) (= i r1)))")
	var questions, want []string
	initial, random := LastResource(1), rand.New(rand.NewPCG(1, 1))
	steps := allSteps(initial)
	commit := strings.Split("AddRange,SyncLast,Prepare r1,Sync r1,Vote r1,SendDecide,Insert,Commit,"+
		"SyncLast,Learn,Resolve r1 Committed,Lock,ListBranches r1,Sync r1,Barrier r1,Delete", ",")
	for prefix := range len(commit) + 1 { // a purely random run would rarely commit
		run := slices.Clone(commit[:prefix])
		for range 8 {
			run = append(run, steps[random.IntN(len(steps))])
		}
		s, now := initial, "s"
		script.WriteString("(push 1) (assert (Init s))\n")
		for i, step := range run {
			if s.Step(step) != nil {
				next := fmt.Sprint("s", i)
				fmt.Fprintf(&script, "(declare-fun %s () State) (assert %v)\n", next,
					application(step, now, next))
				s, now = s.Step(step), next
			}
		}
		require.True(t, s.Holds("Inv"), "%q", run)
		for _, step := range steps {
			fmt.Fprintf(&script, "(push 1) (assert %v) (check-sat) (pop 1)\n", application(step, now, "t"))
			questions = append(questions, fmt.Sprintf("%s after the enabled steps of %q", step, run))
			want = append(want, map[bool]string{true: "sat", false: "unsat"}[s.Step(step) != nil])
		}
		script.WriteString("(pop 1)\n")
	}
	z3 := exec.Command("z3", "-in")
	z3.Stdin = strings.NewReader(script.String())
	out, err := z3.Output()
	require.NoError(t, err, "%.300s", out)
	answers := strings.Fields(string(out))
	require.Len(t, answers, len(want))
	for i := range want {
		require.Equal(t, want[i], answers[i], questions[i])
	}
}

// A step that no witness takes might never be enabled, and would then preserve any invariant.
func TestWitnessesTakeEveryStep(t *testing.T) {
	for _, name := range []string{"LastResource.smt2", "Replacement.smt2"} {
		text, err := Files.ReadFile(name)
		require.NoError(t, err)
		witnesses, err := Files.ReadFile("MC" + name)
		require.NoError(t, err)
		for _, action := range newInterpreter(string(text)).actions {
			require.Contains(t, string(witnesses), "("+action+" s", name)
		}
	}
}
