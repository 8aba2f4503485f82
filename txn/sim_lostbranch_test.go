package txn

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"time"

	"paxoscommit/internal/simtime"

	"github.com/stretchr/testify/require"
)

// TestLostBranchesAreReportedWhileScansWait: a slow PostgreSQL fails over, loses its prepared
// branches, and stays slow. So the scans that would notice the failover wait for their turns. Some
// service must still log each committed transaction that has lost a branch (T15).
// SIM_RUNS sets the number of failovers in each commit mode.
func TestLostBranchesAreReportedWhileScansWait(t *testing.T) {
	skipShort(t)
	defer stabilizeScheduling()()
	for _, isPaxos := range []bool{false, true} {
		losses := 0
		for i := range envInt("SIM_RUNS", 3) {
			runtime.GC()
			e := &episode{deadline: time.Minute}
			e.slowPlan = slowPlan{seed: 4 * i, isPaxos: isPaxos, databases: 2} // the first is PostgreSQL
			e.sync = []time.Duration{800, 2500, 6000}[i%3] * time.Millisecond
			var lost []string
			var log logs
			require.NoError(t, simtime.Run(t, func(*testing.T) { lost = e.failOverWithLoss(&log) }))
			for _, id := range lost {
				require.True(t, log.has(fmt.Sprintf(`lost" cluster=sim tx=%s database=1`, id))(),
					"paxos=%t, run %d: no report of %s in:\n%s", isPaxos, i, id, &log)
			}
			losses += len(lost)
		}
		t.Logf("paxos=%t: all %d lost branches were reported", isPaxos, losses)
		require.Positive(t, losses)
	}
}

// failOverWithLoss returns the transactions that have committed only in the second database.
func (e *episode) failOverWithLoss(log *logs) (ids []string) {
	var stopLoad func()
	e.load, stopLoad = context.WithCancel(context.Background())
	e.startDatabases()
	for i, callers := range []int{8, 2, 0} {
		e.w.Process(fmt.Sprint("service", i), e.service(func(ctx context.Context, s *slowService) {
			for range callers {
				go e.call(ctx, s)
			}
			e.pollOutcome(ctx, s)
		}, log.use))
	}
	time.Sleep(5 * time.Second)
	first, second := e.dbs[0], e.dbs[1]
	first.slowness.Store(&e.simDelays)
	second.slowness.Store(&simDelays{sync: 3 * e.sync / 2}) // so that branches of the first wait
	time.Sleep(time.Minute)
	for !first.losePrepared() && e.w.Since() < 10*time.Minute {
		time.Sleep(100 * time.Millisecond)
	}
	e.w.Begin(simtime.Fault{Kind: "crash", Who: []string{first.host()}, For: time.Second})
	time.Sleep(time.Minute)
	stopLoad()
	time.Sleep(5 * time.Minute)
	must(e.w.Stop())
	for row, w := range e.writes {
		if first.rows[row] == 0 && second.rows[row] != 0 {
			ids = append(ids, w.id)
		}
	}
	return ids
}

// losePrepared makes the next incarnation lack all prepared branches. It does nothing unless two
// are acknowledged, because the transactions of the others abort.
func (d *simDB) losePrepared() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	acknowledged := 0
	for _, b := range d.prepared {
		if time.Since(b.at) > d.delays().sync+100*time.Millisecond {
			acknowledged++
		}
	}
	if acknowledged < 2 {
		return false
	}
	for name := range d.prepared {
		d.used[name] = "lost"
	}
	clear(d.prepared)
	d.timeline++ // with the restart's timeline, the standby's position proves nothing
	d.isNeverRestored = true
	return true
}
