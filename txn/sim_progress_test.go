package txn

import (
	"context"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"

	"github.com/stretchr/testify/require"
)

// Liveness while a fault lasts. In these plans a majority of the servers stays connected, but is
// slow until the last deadline has passed. Each bound is a constant plus a number of steps.

// simProgressKinds are the requests that have a deadline. Each uses a row of its own.
var simProgressKinds = []string{
	"prompt", // a move that must commit
	"orphan", // a move whose service crashes when the first database has prepared
}

// step is the longest time that one request to a server needs, if nothing is ahead of it.
func (p *simPlan) step() time.Duration {
	return p.maxLag("disklag") + p.maxLag("namelag") + p.maxLag("linklag")
}

// startBound is for a service or a server that starts, even in a new cluster.
func (p *simPlan) startBound() time.Duration { return 6*time.Second + 24*p.step() }

// commitBound allows a vote to wait for the sync in progress, and then for its own.
func (p *simPlan) commitBound() time.Duration {
	return time.Second + 3*(p.maxLag("disklag")+p.maxLag("linklag"))
}

// recoveryBound allows for the ballots that time out until the takeover timeout has backed off.
func (p *simPlan) recoveryBound() time.Duration {
	return 8*time.Second + 40*(p.maxLag("disklag")+p.maxLag("linklag"))
}

// addProgress adds the requests, and makes the faults without a duration last beyond their
// deadlines. Service 1 commits throughout. Service 2 crashes, and must commit after its restart.
func (p *simPlan) addProgress() {
	begin := simFaultPeriod
	for _, f := range p.faults {
		begin = max(begin, f.At)
	}
	begin += p.startBound()
	end := begin + max(p.recoveryBound(), p.startBound()+time.Second)
	for at := begin; at < end; at += p.commitBound() {
		p.requests = append(p.requests, simRequest{kind: "prompt", at: at})
	}
	crash := begin + p.commitBound()/2
	p.requests = append(p.requests, simRequest{kind: "orphan", service: 1, at: crash},
		simRequest{kind: "prompt", service: 1, at: crash + p.startBound()})
	p.period = end + 2*p.commitBound()
	for i := range p.faults {
		if f := &p.faults[i]; f.For == 0 {
			f.For = p.period - f.At
		}
	}
}

func randomLagPlan(seed uint64) simPlan {
	d := simServerDraw{
		simPlan{seed: seed, size: []int{5, 3, 3}[seed%3]}, rand.New(rand.NewPCG(seed, 1<<42)),
	}
	at := simFaultPeriod * time.Duration(d.IntN(2)) // 0: the cluster is slow from its first start
	for _, kind := range slices.Sorted(maps.Keys(simLags)) {
		lag, share := simLags[kind], d.IntN(4) // of the hosts: none, half, and otherwise all
		if d.IntN(2) == 0 {                    // log-uniform, over three orders of magnitude
			lag = time.Duration(float64(lag) / math.Pow(1000, d.Float64())).Round(time.Millisecond)
		}
		for _, host := range append(d.servers(), simServices...) {
			if d.IntN(2) < share && (kind != "disklag" || !slices.Contains(simServices, host)) {
				d.add(kind, at, 0, host, lag.String())
			}
		}
	}
	formed := simFaultPeriod
	if at == 0 { // a first start needs all servers
		formed = d.startBound()
	}
	for _, i := range d.Perm(d.size)[:d.size/2] {
		if d.IntN(3) > 0 {
			d.add(d.oneOf([]string{"crash", "isolate"}), formed, 0, d.servers()[i])
		}
	}
	d.addProgress()
	return d.simPlan
}

// checkProgress runs a request of simProgressKinds.
func (c *simClient) checkProgress(ctx context.Context, q *simRequest) {
	if late := c.w.Since() - q.at; late > time.Second {
		c.fail("a slow quorum admits clients", "%v begins %v late", q, late)
	}
	limited, cancel := context.WithTimeout(ctx, c.commitBound())
	defer cancel()
	tx, err := c.client.Begin(limited, c.dbs[0], c.dbs[1])
	if err == nil {
		defer tx.Rollback()
		_, err = c.change(limited, tx, q, &simOp{row: 1000 + c.newClient()})
	}
	if err == nil && q.kind == "orphan" {
		tx.branchIn(c.dbs[1]).(*simTx).stallsBeforePrepare = true
		go c.makeOrphan(ctx, simServices[q.service], tx.ID())
		_ = c.results.commit(ctx, tx) // the service dies meanwhile
		return
	}
	if err == nil {
		err = c.results.commit(limited, tx)
	}
	if err != nil {
		c.fail("a slow quorum commits", "%v, within %v: %v", q, c.commitBound(), err)
	}
	c.count("prompt")
}

// makeOrphan crashes a service between the two PREPAREs of a transaction, so that only a new ballot
// can decide it, and waits for recovery.
func (r *simRun) makeOrphan(ctx context.Context, service, id string) {
	for !r.dbs[0].holds(id) {
		if !sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
	r.w.Begin(simtime.Fault{Kind: "crash", Who: []string{service}, For: time.Second})
	time.Sleep(r.recoveryBound())
	if r.dbs[0].holds(id) || r.dbs[1].holds(id) {
		r.fail("a slow quorum recovers", "%s is prepared after %v", id, r.recoveryBound())
	}
	r.count("orphan")
}

// holds reports whether a branch of the transaction is prepared.
func (d *simDB) holds(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name := range d.prepared {
		if strings.Contains(name, "_"+id+"_") {
			return true
		}
	}
	return false
}

// TestServerSimulationWithLag takes the variables of TestSimulation.
func TestServerSimulationWithLag(t *testing.T) {
	defer stabilizeScheduling()()
	runs := uint64(16)
	if testing.Short() {
		runs = 6
	}
	counts := simulateSeeds(t, randomLagPlan, envInt("SIM_RUNS", runs))
	for _, what := range slices.AppendSeq(slices.Clone(simProgressKinds), maps.Keys(simLags)) {
		require.NotZero(t, counts[what], "no run has %s", what)
	}
}

// lagEverything gives all hosts the longest supported delays.
func (p *simPlan) lagEverything(at time.Duration) {
	for _, kind := range slices.Sorted(maps.Keys(simLags)) {
		for _, host := range append(p.machineNames(), simServices...) {
			p.add(kind, at, 0, host, simLags[kind].String())
		}
	}
}

func TestProgressAtLongestDelays(t *testing.T) {
	skipShort(t)
	defer stabilizeScheduling()()
	for name, addFaults := range map[string]func(*simPlan){
		"a needed disk": func(p *simPlan) {
			p.add("crash", simFaultPeriod, 0, "server3")
			p.add("disklag", simFaultPeriod, 0, "server2", link.MaxSync.String())
		},
		"a needed disk that the watchdog reports": func(p *simPlan) {
			p.add("crash", simFaultPeriod, 0, "server3")
			p.add("disklag", simFaultPeriod, 0, "server2", (2 * link.MaxSync).String())
		},
		"everything from the first start": func(p *simPlan) { p.lagEverything(0) },
		"a needed replacement": func(p *simPlan) {
			p.add("crash", simFaultPeriod, 0, "server3")
			p.add("launch", 2*simFaultPeriod, 0, "server3b")
			p.lagEverything(simFaultPeriod)
			p.add("crash", p.startBound(), 0, "server1")
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := simPlan{seed: 1}
			addFaults(&p)
			p.addProgress()
			r := runSim(t, p, simLogger())
			require.Empty(t, r.rule, r.text)
			require.Equal(t, len(p.requests), r.counts["prompt"]+r.counts["orphan"])
		})
	}
}

// Four servers are ready first, and allocate ID ranges on slow disks. The fifth must still join,
// because it is needed later.
func TestLateServerJoinsSlowCluster(t *testing.T) {
	defer stabilizeScheduling()()
	p := simPlan{seed: 204, size: 5}
	for _, name := range p.servers()[:4] {
		p.add("disklag", 0, 0, name, link.MaxSync.String())
	}
	p.add("namelag", 0, 0, "server5", link.MaxLookup.String())
	p.add("isolate", p.startBound(), 0, "server2")
	p.add("isolate", p.startBound(), 0, "server3")
	p.addProgress()
	r := runSim(t, p, simLogger())
	require.Empty(t, r.rule, r.text)
}

// Two servers are ready first. They register new ID ranges faster than the others can ask for them.
func TestSlowMajorityJoinsFastMinority(t *testing.T) {
	defer stabilizeScheduling()()
	p := simPlan{seed: 327, size: 5}
	for _, name := range []string{"server1", "server3", "server5"} {
		p.add("namelag", 0, 0, name, link.MaxLookup.String())
	}
	p.addProgress()
	r := runSim(t, p, simLogger())
	require.Empty(t, r.rule, r.text)
}

// The takeover timeout has backed off fully by then, but retransmission completes the last ballot.
func TestLongOutageDoesNotDelayDecision(t *testing.T) {
	defer stabilizeScheduling()()
	const begin, lasts = 6 * time.Second, 3 * time.Minute
	p := simPlan{seed: 1, period: 2*begin + lasts}
	p.add("isolate", begin, lasts, "server2")
	p.add("crash", begin, p.period-begin, "server3")
	p.requests = []simRequest{{kind: "move", at: begin + time.Second, within: lasts + 4*time.Second}}
	r := runSim(t, p, simLogger())
	require.Empty(t, r.rule, r.text)
	require.Equal(t, 1, r.counts["committed"])
	require.Zero(t, r.counts["queried"], "Commit has timed out")
}
