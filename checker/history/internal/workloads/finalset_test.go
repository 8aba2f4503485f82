package workloads_test

import (
	"testing"

	"paxoscommit/checker/mc"
)

func TestFinalSet(t *testing.T) {
	check(t, "final-set", []verdict{
		{"all there", `
			0 add 1
			0 ok
			1 read
			1 ok []
			1 read
			1 ok [1]`, mc.Holds, ""},
		{
			"lost", `
			0 add 1
			0 ok
			1 read
			1 ok [1]
			1 read
			1 ok []`, mc.Violated,
			"Line 2 acknowledged 1 before the final read began on line 5, but its result on line 6",
		},
		{"the read that ended last counts", `
			0 add 1
			0 ok
			1 read
			2 read
			2 ok [1]
			1 ok []`, mc.Violated, "began on line 3"},
		{"never added", `
			0 add 1
			0 ok
			1 read
			1 ok [1,2]`, mc.Violated, "The final read, of line 4, contains 2, which no client added."},
		{"refused or with an indeterminate outcome", `
			0 add 1
			0 ok
			0 add 2
			0 fail
			0 add 3
			0 info
			1 read
			1 ok [1,2]`, mc.Holds, ""},
		{"acknowledged later", `
			0 add 1
			0 ok
			1 read
			0 add 2
			0 ok
			1 ok [1]
			0 add 3
			0 ok`, mc.Holds, "Not checked: 2 values acknowledged after the final read began."},
		{"all acknowledged later", `
			1 read
			1 ok []
			0 add 2
			0 ok`, mc.Unknown, "no value was acknowledged before the final read began on line 1"},
		{"no read", `
			0 add 2
			0 ok
			1 read
			1 fail`, mc.Unknown, "no read succeeded"},
		{"the final read returns nil", `
			0 add 2
			0 ok
			1 read
			1 ok [2]
			1 read
			1 ok null`, mc.Unknown, "the final read returned nil on line 6"},
	})
}
