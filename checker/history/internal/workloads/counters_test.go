package workloads_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history/internal/workloads"
	"paxoscommit/checker/mc"
)

// finalSums are the expected verdicts of g-counter and pn-counter.
var finalSums = []verdict{
	{"the sum", `
		0 add 5
		0 ok
		0 add 2
		0 fail
		1 read
		1 ok 999
		1 read!
		1 ok 5`, mc.Holds, ""},
	{
		"one off", `
		0 add 5
		0 ok
		1 read!
		1 ok 5
		2 read!
		2 ok 6`, mc.Violated,
		"The final read of line 6 returned 6, but the acknowledged additions sum to 5.",
	},
	{"indeterminate", `
		0 add 4
		0 info
		1 add 2
		2 add 1
		2 ok
		3 read!
		3 ok 1
		3 read!
		3 ok 3
		3 read!
		3 ok 5
		3 read!
		3 ok 7`, mc.Holds, ""},
	{"no choice gives it", `
		0 add 4
		0 info
		1 add 2
		1 info
		2 add 1
		2 ok
		3 read!
		3 ok 4`, mc.Violated, "no subset of the 2 indeterminate ones makes up the difference"},
	{
		"any number of equal ones", `
		0 add 1
		0 ok
		1 add 5
		1 info
		2 add 5
		2 info
		3 add 5
		3 info
		4 add 5
		4 info
		5 add 5
		5 info
		6 add 5
		6 info
		7 add 5
		7 info
		8 add 5
		8 info
		9 read!
		9 ok 11
		9 read!
		9 ok 41`, mc.Holds, "",
	},
	{"too much", `
		0 add 4
		0 info
		2 add 1
		2 ok
		3 read!
		3 ok 6`, mc.Violated, "to between 1 and 5"},
	{"added after the final read", `
		0 add 1
		0 ok
		1 read!
		1 ok 1
		0 add 4
		0 ok`, mc.Violated, "Line 5 added 4 after that read."},
	{"no final read", `
		0 add 1
		0 ok
		1 read
		1 ok 1`, mc.Unknown, "no read is marked as final; --model counter checks all reads"},
	{"no read", `
		0 add 1
		0 ok
		1 read!
		1 fail`, mc.Unknown, "no final read succeeded"},
	{"nothing added", `
		1 read!
		1 ok 0`, mc.Unknown, "no addition was acknowledged"},
}

func TestGCounter(t *testing.T) { check(t, "g-counter", finalSums) }

func TestPNCounter(t *testing.T) {
	check(t, "pn-counter", append([]verdict{{"below zero", `
		0 add -5
		0 ok
		0 add 3
		0 info
		1 read!
		1 ok -5
		1 read!
		1 ok -2`, mc.Holds, ""}}, finalSums...))
}

// A counter whose workload is not specified.
func TestAnyCounter(t *testing.T) {
	check(t, "any counter", []verdict{
		{"late reads, and last ones", `
			0 add 1
			0 ok
			1 read
			1 ok 0
			1 read!
			1 ok 1`, mc.Holds, ""},
		{"late reads without a last one", `
			0 add 1
			0 ok
			1 read
			1 ok 0`, mc.Violated, "Line 4 read 0"},
		{"late reads, and a last one with an indeterminate outcome", `
			0 add 1
			0 ok
			1 read
			1 ok 0
			1 read!`, mc.Unknown, "no final read succeeded"},
	})
	for events, want := range map[string]string{
		"0 add 1\n0 ok\n1 read":          "counter",
		"0 add 1\n0 ok\n1 read!\n1 ok 1": "g-counter",
		"0 add -1\n0 ok\n1 read!":        "pn-counter",
	} {
		j := workloads.AnyCounter()
		feed(t, j, events)
		require.Equal(t, want, j.Name())
	}
}

func TestCounter(t *testing.T) {
	check(t, "counter", []verdict{
		{"between", `
			0 add 5
			0 ok
			0 add 2
			1 read
			1 ok 5
			1 read
			1 ok 7
			0 ok
			1 read
			1 ok 7`, mc.Holds, ""},
		{
			"too low", `
			0 add 5
			0 ok
			1 read
			1 ok 4`, mc.Violated,
			"Line 4 read 4, but the additions acknowledged before its invocation on line 3 give a lower " +
				"bound of 5.",
		},
		{
			"too high", `
			0 add 5
			0 ok
			1 read
			1 ok 6
			0 add 1
			0 ok`, mc.Violated,
			"Line 4 read 6, but the additions invoked until then give an upper bound of 5.",
		},
		{"an addition that fails later", `
			0 add 5
			0 ok
			0 add 1
			1 read
			1 ok 6
			0 fail`, mc.Violated, "upper bound of 5"},
		{"called while the read ran", `
			0 add 5
			0 ok
			1 read
			0 add 1
			0 ok
			1 ok 6`, mc.Holds, ""},
		{"goes back while one is indeterminate", `
			0 add 5
			0 ok
			0 add 1
			0 info
			1 read
			1 ok 6
			1 read
			1 ok 5`, mc.Holds, ""},
		{"subtractions", `
			0 add 5
			0 ok
			0 add -1
			1 read
			1 ok 4
			1 read
			1 ok 5
			0 ok
			1 read
			1 ok 4`, mc.Holds, ""},
		{"a subtraction is gone", `
			0 add 5
			0 ok
			0 add -1
			0 ok
			1 read
			1 ok 5`, mc.Violated, "upper bound of 4"},
		{"nothing read", `
			0 add 5
			0 ok`, mc.Unknown, "no read succeeded"},
		{"nothing acknowledged", `
			0 add 5
			0 info
			1 read
			1 ok 0`, mc.Unknown, "no read began after an addition was acknowledged"},
		{"acknowledged after all reads", `
			1 read
			1 ok 0
			0 add 5
			0 ok`, mc.Unknown, "no read began after an addition was acknowledged"},
	})
}
