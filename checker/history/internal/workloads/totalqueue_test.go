package workloads_test

import (
	"testing"

	"paxoscommit/checker/mc"
)

func TestTotalQueue(t *testing.T) {
	check(t, "total-queue", []verdict{
		{"all out, in any order", `
			0 enqueue 1
			0 ok
			0 enqueue 2
			0 ok
			0 enqueue 3
			0 info
			1 dequeue
			1 ok 2
			1 drain
			1 ok [1]
			1 dequeue
			1 ok null
			1 dequeue
			1 fail`, mc.Holds, ""},
		{"left in", `
			0 enqueue 1
			0 ok
			1 dequeue
			1 fail`, mc.Violated, "Line 2 enqueued 1, which was never dequeued."},
		{"twice in, once out", `
			0 enqueue 1
			0 ok
			0 enqueue 1
			0 ok
			1 dequeue
			1 ok 1`, mc.Violated, "1 was enqueued 2 times, last on line 4, but dequeued fewer times."},
		{"never put in", `
			0 enqueue 1
			0 ok
			1 drain
			1 ok [1,2]`, mc.Violated, "Line 4 dequeued 2, which no client enqueued."},
		{"taken with an indeterminate outcome", `
			0 enqueue 1
			0 ok
			1 dequeue
			1 info`, mc.Violated, "1 dequeue with an indeterminate outcome may have taken values"},
		{"drained with an indeterminate outcome", `
			0 enqueue 1
			0 ok
			1 drain
			1 info`, mc.Unknown, "1 value never dequeued, but the drain of line 3 is indeterminate"},
		{"more often out than in", `
			0 enqueue 1
			0 ok
			1 drain
			1 ok [1]
			1 drain
			1 ok [1]`, mc.Holds, "1 value dequeued more often than enqueued, such as 1 on line 6."},
		{"nothing acknowledged", `
			0 enqueue 1
			0 info
			1 dequeue
			1 ok null`, mc.Unknown, "no enqueue was acknowledged"},
	})
}
