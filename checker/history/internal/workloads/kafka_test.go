package workloads_test

import (
	"testing"

	"paxoscommit/checker/mc"
)

// sent is a history of three acknowledged messages in one log.
const sent = `
	0 send [["send","k",10]]
	0 ok [["send","k",[0,10]]]
	0 send [["send","k",11]]
	0 ok [["send","k",[1,11]]]
	0 send [["send","k",12]]
	0 ok [["send","k",[2,12]]]
`

// polled adds a client that polls all of them.
const polled = `
	9 poll [["poll"]]
	9 ok [["poll",{"k":[[0,10],[1,11],[2,12]]}]]
`

func TestKafka(t *testing.T) {
	check(t, "kafka", []verdict{
		{"all polled", sent + polled, mc.Holds, ""},
		{"in two polls, with an empty one between", sent + `
			1 assign ["k"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10]]}]]
			1 poll [["poll"]]
			1 ok [["poll",{}]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[1,11],[2,12]]}]]`, mc.Holds, ""},
		{"gaps in the log", `
			0 send [["send","k",10]]
			0 ok [["send","k",[3,10]]]
			0 send [["send","k",11]]
			0 ok [["send","k",[7,11]]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[3,10],[7,11]]}]]`, mc.Holds, ""},
		{
			"left out in a poll", sent + polled + `
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[2,12]]}]]`, mc.Violated,
			"line 10 polled offset 2 of key k directly after offset 0 (line 10), and skipped 11",
		},
		{
			"left out between two polls", sent + polled + `
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10]]}]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[2,12]]}]]`, mc.Violated,
			"directly after offset 0 (line 10), and skipped 11",
		},
		{
			"polled again", sent + polled + `
			9 poll [["poll"]]
			9 ok [["poll",{"k":[[2,12]]}]]`, mc.Violated,
			"Nonmonotonic poll: line 10 polled offset 2 of key k, but the same client already reached " +
				"offset 2 on line 8.",
		},
		{"an assign that keeps the key", sent + polled + `
			9 assign ["k","l"]
			9 ok
			9 poll [["poll"]]
			9 ok [["poll",{"k":[[0,10]]}]]`, mc.Violated, "already reached offset 2"},
		{"an assign that goes back to the beginning", sent + polled + `
			9 assign! ["k"]
			9 ok
			9 poll [["poll"]]
			9 ok [["poll",{"k":[[0,10]]}]]`, mc.Holds, ""},
		{"a key that was given up", sent + polled + `
			9 assign ["l"]
			9 ok
			9 assign ["k"]
			9 ok
			9 poll [["poll"]]
			9 ok [["poll",{"k":[[0,10]]}]]`, mc.Holds, ""},
		{"a subscriber may lose its place between polls", sent + polled + `
			1 subscribe ["k"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10]]}]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[2,12]]}]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10]]}]]`, mc.Holds, ""},
		{"a subscriber may not lose it within a poll", sent + polled + `
			1 subscribe ["k"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[2,12]]}]]`, mc.Violated, "skipped 11"},
		{
			"lost", sent + `
			1 assign ["k"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10]]}]]
			2 assign ["k"]
			2 ok
			2 poll [["poll"]]
			2 ok [["poll",{"k":[[2,12]]}]]`, mc.Violated,
			"Lost write: line 3 sent 11 to offset 1 of key k, but no client polled it, although line 14 " +
				"polled offset 2.",
		},
		{
			"the last one never polled", sent + `
			1 assign ["k"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11]]}]]`, mc.Violated,
			"Unseen message: line 5 sent 12 to key k, but no client polled it, although there were " +
				"later polls.",
		},
		{
			"sent when the last poll had begun", sent + polled + `
			0 send [["send","k",13]]
			0 ok [["send","k",[3,13]]]`, mc.Holds,
			"Not checked: 1 message acknowledged after the last poll of the key began.",
		},
		{"later polls of other keys do not count", sent + `
			1 assign ["k"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11],[2,12]]}]]
			0 send [["send","k",13]]
			0 ok [["send","k",[3,13]]]
			1 assign ["l"]
			1 ok
			1 poll [["poll"]]
			1 ok [["poll",{}]]`, mc.Holds, "Not checked: 1 message"},
		{
			"a consumer without keys polls nothing", sent + polled + `
			1 assign ["k"]
			1 ok
			0 send [["send","k",13]]
			0 ok [["send","k",[3,13]]]
			2 poll [["poll"]]
			2 ok [["poll",{}]]`, mc.Holds, "Not checked: 1 message",
		},
		{
			"one offset twice", `
			0 send [["send","k",10]]
			1 send [["send","k",11]]
			0 ok [["send","k",[0,10]]]
			1 ok [["send","k",[0,11]]]` + polled, mc.Violated,
			"Inconsistent offsets: offset 0 of key k has message 10 on line 3, but 11 on line 4.",
		},
		{
			"one message at two offsets", sent + polled + `
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[3,10]]}]]`, mc.Violated,
			"Duplicate: message 10 of key k is at offset 0 on line 2, but at offset 3 on line 10.",
		},
		{
			"never sent", sent + `
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11],[2,12],[3,99]]}]]`, mc.Violated,
			"Line 8 polled 99 of key k, which no client sent.",
		},
		{
			"its send failed", sent + `
			0 send [["send","k",13]]
			0 fail [["send","k",13]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11],[2,12],[3,13]]}]]`, mc.Violated,
			"Aborted read: line 10 polled 13 of key k, but its send on line 7 failed.",
		},
		{"sent again after a failure", sent + `
			0 send [["send","k",13]]
			0 fail [["send","k",13]]
			0 send [["send","k",13]]
			0 ok [["send","k",[3,13]]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11],[2,12],[3,13]]}]]`, mc.Holds, ""},
		{"sent with an indeterminate outcome", sent + `
			0 send [["send","k",13]]
			0 info
			2 send [["send","k",14]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11],[2,12],[3,13]]}]]`, mc.Holds, ""},
		{
			"polled before it was sent", `
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,10],[1,11],[2,12]]}]]` + sent, mc.Violated,
			"Line 2 polled 10 of key k before line 3 began to send it.",
		},
		{
			"a client's sends go back", `
			0 send [["send","k",10]]
			0 ok [["send","k",[1,10]]]
			0 send [["send","k",11]]
			0 ok [["send","k",[0,11]]]
			1 poll [["poll"]]
			1 ok [["poll",{"k":[[0,11],[1,10]]}]]`, mc.Violated,
			"Nonmonotonic send: line 4 sent to offset 0 of key k, but the same client already got " +
				"offset 1 on line 2.",
		},
		{"one message sent twice", sent + polled + `
			0 send [["send","k",10]]
			0 ok [["send","k",[3,10]]]`, mc.Unknown, "lines 1 and 9 send the same message 10 to key k"},
		{"no poll", sent, mc.Unknown, "no poll succeeded"},
		{"no poll since", `
			1 poll [["poll"]]
			1 ok [["poll",{}]]` + sent, mc.Unknown, "no poll began after a message was acknowledged"},
		{"no send", `
			0 send [["send","k",10]]
			0 info
			1 poll [["poll"]]
			1 ok [["poll",{}]]`, mc.Unknown, "no message was acknowledged"},
	})
}

// Transactions send and poll in one step.
func TestKafkaTransactions(t *testing.T) {
	check(t, "kafka", []verdict{
		{"one after the other", `
			0 txn [["send","a",1],["send","a",2]]
			0 ok [["send","a",[0,1]],["send","a",[1,2]]]
			1 txn [["poll"],["send","b",1]]
			1 ok [["poll",{"a":[[0,1],[1,2]]}],["send","b",[0,1]]]
			2 poll [["poll"]]
			2 ok [["poll",{"a":[[0,1],[1,2]],"b":[[0,1]]}]]`, mc.Holds, ""},
		{
			"polled in part, by its offsets", `
			0 txn [["send","a",1],["send","a",2]]
			0 info [["send","a",[0,1]],["send","a",[1,2]]]
			1 send [["send","a",3]]
			1 ok [["send","a",[2,3]]]
			2 poll [["poll"]]
			2 ok [["poll",{"a":[[0,1],[2,3]]}]]`, mc.Violated,
			"The transaction of line 1 was only partly polled",
		},
		{
			"polled in part, by its order", `
			0 txn [["send","a",1],["send","a",2],["send","a",3]]
			0 info
			2 poll [["poll"]]
			2 ok [["poll",{"a":[[0,1],[2,3]]}]]`, mc.Violated,
			"The transaction of line 1 was only partly polled",
		},
		{"its rest is not polled yet", `
			0 txn [["send","a",1],["send","a",2]]
			0 info [["send","a",[0,1]],["send","a",[1,2]]]
			2 poll [["poll"]]
			2 ok [["poll",{"a":[[0,1]]}]]`, mc.Holds, ""},
		{"aborted after it got offsets", `
			0 txn [["send","a",1],["send","a",2]]
			0 info [["send","a",[0,1]],["send","a",[1,2]]]
			1 send [["send","a",3]]
			1 ok [["send","a",[2,3]]]
			2 poll [["poll"]]
			2 ok [["poll",{"a":[[2,3]]}]]`, mc.Holds, ""},
		{
			"its own message", `
			0 txn [["send","a",1],["poll"]]
			0 ok [["send","a",[0,1]],["poll",{"a":[[0,1]]}]]`, mc.Violated,
			"line 2 polled 1 of key a, which it sent itself.",
		},
		{"its sends go back", `
			0 txn [["send","a",1],["send","a",2]]
			0 ok [["send","a",[1,1]],["send","a",[0,2]]]
			2 poll [["poll"]]
			2 ok [["poll",{"a":[[0,2],[1,1]]}]]`, mc.Violated, "line 2 sent to offset 0"},
		{
			"each other's messages", `
			0 txn [["send","a",1],["poll"]]
			1 txn [["send","b",1],["poll"]]
			0 ok [["send","a",[0,1]],["poll",{"b":[[0,1]]}]]
			1 ok [["send","b",[0,1]],["poll",{"a":[[0,1]]}]]`, mc.Violated,
			"Dependency cycle (G1c): each of the transactions of lines 4, 3 polled",
		},
		{
			"a ring of three", `
			0 txn [["send","a",1],["poll"]]
			1 txn [["send","b",1],["poll"]]
			2 txn [["send","c",1],["poll"]]
			0 ok [["send","a",[0,1]],["poll",{"c":[[0,1]]}]]
			1 ok [["send","b",[0,1]],["poll",{"a":[[0,1]]}]]
			2 ok [["send","c",[0,1]],["poll",{"b":[[0,1]]}]]`, mc.Violated,
			"the transactions of lines 5, 6, 4",
		},
		{
			"polled before what it rests on was called", `
			0 txn [["send","a",1],["poll"]]
			1 poll [["poll"]]
			1 ok [["poll",{"a":[[0,1]]}]]
			2 send [["send","b",1]]
			2 ok [["send","b",[0,1]]]
			0 ok [["send","a",[0,1]],["poll",{"b":[[0,1]]}]]`, mc.Violated,
			"Line 3 polled 1 of key a, which line 6 sent. Line 6 polled 1 of key b, which line 4 sent. " +
				"That began only after line 3.",
		},
		{
			"polled before what it rests on over two others was called", `
			0 txn [["send","a",1],["poll"]]
			3 txn [["send","c",1],["poll"]]
			1 poll [["poll"]]
			1 ok [["poll",{"a":[[0,1]]}]]
			2 send [["send","b",1]]
			2 ok [["send","b",[0,1]]]
			3 ok [["send","c",[0,1]],["poll",{"b":[[0,1]]}]]
			0 ok [["send","a",[0,1]],["poll",{"c":[[0,1]]}]]`, mc.Violated,
			"Line 4 polled 1 of key a, which line 8 sent. Line 8 polled 1 of key c, which line 2 sent. " +
				"Line 7 polled 1 of key b, which line 5 sent. That began only after line 4.",
		},
	})
}
