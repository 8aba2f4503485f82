package workloads_test

import (
	"strings"
	"testing"

	"paxoscommit/checker/mc"
)

// delivery are the expected verdicts of broadcast and g-set.
var delivery = []verdict{
	{"all arrive", `
		0 add 1
		0 ok 1
		0 add "b"
		0 ok
		1 read
		1 ok ["b",1,1]`, mc.Holds, ""},
	{
		"lost", `
		0 add 1
		0 ok
		0 add 2
		0 ok
		1 read
		1 ok [2]`, mc.Violated,
		"Line 2 acknowledged 1 before the read of line 5 began, but its result on line 6 is missing " +
			"it.\nNo read contains 1.",
	},
	{"late, and there in the end", `
		0 add 1
		0 ok
		1 read
		1 ok []
		1 read
		1 ok [1]`, mc.Holds, ""},
	{"there, and gone in the end", `
		0 add 1
		0 ok
		1 read
		1 ok [1]
		1 read
		1 ok []`, mc.Violated, "The read of line 4 contains 1."},
	{"the read that began last counts, not the one that ended last", `
		0 add 1
		0 ok
		1 read
		2 read
		2 ok [1]
		1 ok []`, mc.Holds, ""},
	{"the read that began last lacks it", `
		0 add 1
		0 ok
		1 read
		2 read
		2 ok []
		1 ok [1]`, mc.Violated, "line 4 began, but its result on line 5"},
	{"a crashed value need not arrive", `
		0 add 1
		0 info
		1 add 2
		1 ok
		1 read
		1 ok [2]`, mc.Holds, ""},
	{"but once read, it stays", `
		0 add 1
		0 info
		1 add 2
		1 ok
		1 read
		1 ok [1,2]
		1 read
		1 ok [2]`, mc.Violated, "Line 6 read 1 before the read of line 7 began"},
	{"a refused value may go", `
		0 add 1
		1 add 2
		1 ok
		1 read
		1 ok [1,2]
		0 fail
		1 read
		1 ok [2]`, mc.Holds, "Reads contain 1 value that no operation added, such as 1 on line 5."},
	{"acknowledged while the final read ran", `
		0 add 1
		1 read
		0 ok
		1 ok []`, mc.Unknown, "the final read, of line 2, began before any value was acknowledged"},
	{"nothing read", `
		0 add 1
		0 ok
		1 read
		1 info`, mc.Unknown, "no read succeeded"},
	{"nothing acknowledged", `
		0 add 1
		0 info
		1 read
		1 ok []`, mc.Unknown, "no value was acknowledged"},
	{"nothing acknowledged, but it arrives", `
		0 add 1
		0 info
		1 read
		1 ok [1]`, mc.Holds, ""},
	{"nothing added", `
		1 read
		1 ok []`, mc.Unknown, "no value was acknowledged"},
	{
		"one node never gets it, and another was asked last", `
		0 add 1
		0 ok
		1 read!
		2 read!
		2 ok [1]
		1 ok []`, mc.Violated,
		"of line 3 began, but its result on line 6 is missing it.\nThe read of line 5",
	},
	{
		"a value that was read before its add had an answer", `
		0 add 1
		3 add 2
		3 ok
		1 read!
		1 ok [1,2]
		2 read!
		2 ok [2]
		1 read!
		1 ok [1,2]`, mc.Violated,
		"Line 5 read 1 before the read of line 6 began, but its result on line 7 is missing it.\nThe " +
			"read of line 9",
	},
	{"the same, but the add fails in the end", `
		0 add 1
		3 add 2
		3 ok
		1 read!
		1 ok [1,2]
		2 read!
		2 ok [2]
		1 read!
		1 ok [2]
		0 fail`, mc.Holds, "Reads contain 1 value that no operation added"},
	{
		"many lost", `
		0 add 1
		0 ok
		0 add 2
		0 ok
		0 add 3
		0 ok
		1 read!
		1 ok [2]`, mc.Violated,
		"This read is missing 2 of the 3 values that were known before it began.",
	},
}

func TestGSet(t *testing.T) { check(t, "g-set", delivery) }

func TestBroadcast(t *testing.T) {
	var of []verdict
	for _, v := range delivery {
		v.events = strings.ReplaceAll(v.events, "add", "broadcast")
		of = append(of, v)
	}
	check(t, "broadcast", of)
}

func TestFinalReadOfNilIsEmpty(t *testing.T) {
	check(t, "g-set", []verdict{{"after a complete read", `
		0 add 1
		0 ok
		1 read
		1 ok [1]
		1 read
		1 ok null`, mc.Violated, "its result on line 6 is missing it"}})
}
