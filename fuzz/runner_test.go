package fuzz

import (
	"testing"

	"paxoscommit/fuzz/internal/require"
	"paxoscommit/harness"
)

// A run without a transaction would test nothing, even if begin has a low weight.
func TestEveryRunBeginsATransaction(t *testing.T) {
	for _, p := range Protocols() {
		r := newRunner(&Options{Protocol: p, Faults: Withstands(p), Seed: 1})
		for run := range few(1000) {
			begun := 0
			_, err := r.run(run, func(a harness.Action) {
				if a.Type == harness.Begin {
					begun++
				}
			})
			require.NoError(t, err)
			require.True(t, begun > 0, "%s: nothing has begun in run %d", p.Name(), run)
		}
	}
}

// A run has about 170 steps, and reuses the memory of earlier runs. It allocates about 25 times,
// so the limit fails if a step or a message allocates.
func TestRunAllocatesLittle(t *testing.T) {
	const runs, limit = 200, 40
	r := newRunner(&Options{Protocol: Protocols()[0], Faults: AllFaults, Seed: 1})
	perRun := testing.AllocsPerRun(1, func() { // its warm-up call caches the histories
		for i := range uint64(runs) {
			if _, err := r.run(i, nil); err != nil {
				t.Error(err)
			}
		}
	}) / runs
	t.Logf("%.1f allocations per run", perRun)
	require.True(t, perRun <= limit, "%.1f allocations per run: want at most %d", perRun, limit)
}

// BenchmarkRun measures a complete run with all checks, under the faults that the protocol
// tolerates. It has 3 resource managers, and up to 3 acceptors, 2 leaders and 3 replicas.
func BenchmarkRun(b *testing.B) {
	for _, p := range Protocols() {
		b.Run("protocol="+p.Name(), func(b *testing.B) {
			_, most := p.Limits()
			benchmarkRun(b, &Options{
				Protocol: p, RMs: 3, Acceptors: min(3, most.Acceptors), Leaders: min(2, most.Leaders),
				Replicas: min(3, most.Replicas), Faults: Withstands(p), Seed: 1,
			})
		})
	}
}

func benchmarkRun(b *testing.B, o *Options) {
	r := newRunner(o)
	b.ReportAllocs()
	steps, i := 0, uint64(0)
	for b.Loop() {
		if _, err := r.run(i, nil); err != nil {
			b.Fatal(err)
		}
		steps += r.world.Steps()
		if v := r.world.Violation(); v != nil {
			b.Fatalf("run %d: %v", i, v)
		}
		i++
	}
	b.ReportMetric(float64(steps)/b.Elapsed().Seconds(), "steps/s")
	b.ReportMetric(float64(steps)/float64(i), "steps/run")
	b.ReportMetric(float64(i)/b.Elapsed().Seconds(), "runs/s")
	b.ReportMetric(float64(r.judge.Histories())/float64(i), "checked/run")
}
