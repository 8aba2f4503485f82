package workloads_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/workloads"
	"paxoscommit/checker/mc"
)

// checkers returns the checker of each workload.
var checkers = map[string]func() workloads.Checker{
	"echo": workloads.Echo, "unique-ids": workloads.UniqueIDs, "broadcast": workloads.Delivery,
	"g-set": workloads.Delivery, "final-set": workloads.FinalSet, "g-counter": workloads.FinalSum,
	"pn-counter": workloads.FinalSum, "counter": workloads.Bounds,
	"total-queue": workloads.TotalQueue, "kafka": workloads.Kafka,
	"any counter": func() workloads.Checker { return workloads.AnyCounter() },
}

// runChecker runs a workload on events, one per line: the process, then an operation or an outcome,
// and a value. "!" after a name marks the invocation as "final" or "rewinds".
//
//	0 add 5
//	0 ok
//	1 read!
//	1 ok [5]
func runChecker(t *testing.T, workload, events string) workloads.Result {
	t.Helper()
	j := checkers[workload]()
	feed(t, j, events)
	return j.Result()
}

func feed(t *testing.T, j workloads.Checker, text string) {
	t.Helper()
	running := map[int]*workloads.Op{}
	end := func(op *workloads.Op) {
		require.NoError(t, j.Add(op))
		delete(running, op.Process)
	}
	line := int32(0)
	for event := range strings.Lines(text) {
		parts := strings.SplitN(strings.TrimSpace(event), " ", 3)
		if len(parts) < 2 {
			continue
		}
		line++
		process, err := strconv.Atoi(parts[0])
		require.NoError(t, err, event)
		var value json.RawMessage
		if len(parts) == 3 {
			value = json.RawMessage(parts[2])
			require.True(t, json.Valid(value), event)
		}
		how, ends := map[string]events.EventType{
			"ok": events.OK, "fail": events.Fail, "info": events.Info,
		}[parts[1]]
		if !ends {
			f, special := strings.CutSuffix(parts[1], "!")
			running[process] = &workloads.Op{
				F: f, Process: process, Call: line, Line: workloads.Line(line), Input: value,
				Final: special, Rewinds: special,
			}
			continue
		}
		op := running[process]
		require.NotNil(t, op, event)
		op.End, op.Return, op.Ended, op.Output = how, line, workloads.Line(line), value
		end(op)
	}
	for _, process := range slices.Sorted(maps.Keys(running)) {
		running[process].End = events.Info
		end(running[process])
	}
}

// A verdict is the expected result for some events. why is a substring of the expected reason. If
// it is empty, there must be no reason.
type verdict struct {
	name, events string
	want         mc.Verdict
	why          string
}

func check(t *testing.T, workload string, verdicts []verdict) {
	t.Helper()
	for _, v := range verdicts {
		t.Run(v.name, func(t *testing.T) {
			answer := runChecker(t, workload, v.events)
			require.Equal(t, v.want, answer.Verdict, "%+v", answer)
			said := strings.Join(append(answer.Why, answer.Notes...), "\n")
			if v.want == mc.Unknown {
				said = answer.Reason
			}
			if v.why == "" {
				require.Empty(t, said)
			}
			require.Contains(t, said, v.why)
		})
	}
}
