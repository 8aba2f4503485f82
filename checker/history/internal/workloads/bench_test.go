package workloads_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/workloads"
	"paxoscommit/checker/mc"
)

// long yields a healthy history of n operations of a workload, one after the other.
func long(workload string, n int, yield func(*workloads.Op)) {
	at := int32(0)
	op := func(f, input, output string) {
		at += 2
		yield(&workloads.Op{
			F: f, Process: int(at/2) % 10, End: events.OK, Final: int(at/2) == n,
			Call: at - 1, Return: at, Line: workloads.Line(at - 1), Ended: workloads.Line(at),
			Input: json.RawMessage(input), Output: json.RawMessage(output),
		})
	}
	all := make([]byte, 0, 8*n)
	for i := range n - 1 {
		value := fmt.Sprint(i)
		if workload == "broadcast" || workload == "g-set" || workload == "final-set" {
			all = append(append(all, value...), ',')
		}
		switch workload {
		case "echo":
			op("echo", `"Please echo `+value+`"`, `{":echo":"Please echo `+value+`",":type":"echo_ok"}`)
		case "unique-ids":
			op("generate", "", `"`+value+`-n1"`)
		case "broadcast":
			op("broadcast", value, "")
		case "g-set", "final-set":
			op("add", value, "")
		case "total-queue":
			if i%2 == 0 {
				op("enqueue", value, "")
			} else {
				op("dequeue", "", fmt.Sprint(i-1))
			}
		case "kafka":
			if key := fmt.Sprint(i / 2 % 10); i%2 == 0 {
				op("send", `[["send","`+key+`",`+value+`]]`, `[["send","`+key+`",[`+value+`,`+value+`]]]`)
			} else {
				op("poll", `[["poll"]]`, fmt.Sprintf(`[["poll",{"%s":[[%d,%d]]}]]`, key, i-1, i-1))
			}
		default:
			op("add", "1", "")
		}
	}
	switch workload {
	case "broadcast", "g-set", "final-set":
		op("read", "", "["+string(all[:len(all)-1])+"]")
	case "g-counter", "pn-counter", "counter":
		op("read", "", fmt.Sprint(n-1))
	}
}

// BenchmarkLong measures the time and the memory that a workload needs for each operation.
func BenchmarkLong(b *testing.B) {
	const n = 1_000_001
	for _, name := range slices.Sorted(maps.Keys(checkers)) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				var before, after runtime.MemStats
				runtime.GC()
				runtime.ReadMemStats(&before)
				j := checkers[name]()
				long(name, n, func(op *workloads.Op) { require.NoError(b, j.Add(op)) })
				runtime.GC()
				runtime.ReadMemStats(&after)
				answer := j.Result()
				require.Equal(b, mc.Holds, answer.Verdict, "%+v", answer)
				b.ReportMetric(float64(after.HeapAlloc-before.HeapAlloc)/n, "bytes-kept/operation")
			}
		})
	}
}
