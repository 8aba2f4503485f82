package simtest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/simtime"
)

func TestConfirmWeighsThreeRuns(t *testing.T) {
	const (
		pass, illegal, other = "", "illegal", "other"
		hang, assertion      = ruleRequestsEnd, ruleTest
		unknown              = ruleUnconfirmed
		quietPass            = "a pass in which the server sent less"
	)
	for _, c := range []struct{ first, killed, failed, want string }{
		{illegal, pass, illegal, pass},
		{illegal, hang, pass, pass},
		{illegal, quietPass, pass, pass},

		{illegal, illegal, other, illegal},
		{illegal, hang, illegal, illegal},
		{illegal, other, illegal, illegal},
		{illegal, quietPass, illegal, illegal},
		{illegal, assertion, assertion, assertion},
		{hang, hang, other, hang},

		{illegal, illegal, pass, unknown}, // an error handler can undo half of a dual write
		{hang, hang, pass, unknown},
		{assertion, hang, assertion, unknown},
		{illegal, hang, hang, unknown},
		{illegal, other, assertion, unknown},
		{ruleSetup, other, other, ruleSetup},
	} {
		rules := map[simtime.DeadWrites]string{
			simtime.AllowWrites: c.first, simtime.KillWriters: c.killed, simtime.FailWrites: c.failed,
		}
		run := func(p plan) (result, error) {
			r := result{hasVerdict: true, writers: []string{"server"}}
			if rule := rules[p.DeadWrites]; rule != quietPass {
				r.Rule, r.Events = rule, map[string]int{"send server": 1}
			}
			return r, nil
		}
		first, _ := run(plan{})
		got, err := confirm(plan{}, first, run)
		require.NoError(t, err)
		require.Equal(t, c.want, got.Rule, "%q", c)
	}
}
