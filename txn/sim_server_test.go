package txn

import (
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/simtime"

	"github.com/stretchr/testify/require"
)

// simServerDraw draws a plan with long faults of the servers, and a careless operator.
type simServerDraw struct {
	simPlan
	*rand.Rand
}

const (
	simServerPeriod = 25 * time.Second // in which faults and requests begin
	simLongFault    = 10 * time.Second
)

func randomServerPlan(seed uint64) simPlan {
	d := simServerDraw{
		simPlan{seed: seed, size: []int{5, 3, 3}[seed%3], period: simServerPeriod + 2*simLongFault},
		rand.New(rand.NewPCG(seed, 1<<41)),
	}
	if d.IntN(4) > 0 {
		first := d.oneOf(d.servers())
		d.addProcedure(first, 3*time.Second+d.upTo(3*time.Second))
		if d.IntN(3) == 0 { // skips the minute between two replacements
			d.addProcedure(d.oneOf(d.peersOf(first)), 10*time.Second+d.upTo(5*time.Second))
		}
	}
	for range d.IntN(8) {
		d.addFault(2*time.Second+d.upTo(simServerPeriod), d.upTo(simLongFault))
	}
	for s, service := range simServices {
		for range d.IntN(3) { // a deployment, with the old server list
			d.add("crash", d.upTo(simServerPeriod), d.upTo(time.Second), service)
		}
		for at := time.Duration(0); at < simServerPeriod; at += d.upTo(time.Second) {
			d.requests = append(d.requests, simRequest{
				kind: d.oneOf(simKinds), row: d.IntN(simRows), service: s, client: d.IntN(simClients), at: at,
			})
		}
	}
	// These plans restore no database, for which so few outcomes would not be enough.
	d.keep = []int{0, 0, 2, 5}[seed%4]
	return d.simPlan
}

func (d *simServerDraw) oneOf(list []string) string { return list[d.IntN(len(list))] }

func (d *simServerDraw) upTo(limit time.Duration) time.Duration {
	return time.Duration(d.Int64N(int64(limit))).Round(time.Millisecond)
}

func (p *simPlan) add(kind string, at, lasts time.Duration, who ...string) {
	p.faults = append(p.faults, simtime.Fault{Kind: kind, Who: who, At: at, For: lasts})
}

func (p *simPlan) peersOf(name string) []string {
	return slices.DeleteFunc(p.servers(), func(other string) bool { return other == name })
}

func (d *simServerDraw) addFault(at, lasts time.Duration) {
	machine := d.oneOf(d.machineNames())
	kind := d.oneOf([]string{"crash", "isolate", "slowdisk", "hangdisk", "firewall", "mute", "all"})
	switch kind {
	case "firewall", "mute":
		d.add(kind, at, lasts, machine, d.oneOf(append(d.peersOf(machine), simServices...)))
	case "all":
		d.add("hangdisk", at, lasts, d.servers()...)
	default:
		d.add(kind, at, lasts, machine)
	}
}

// addProcedure replaces a server by a spare machine, and skips or repeats steps of the runbook. The
// operator never checks the status first, and never updates a server list.
func (d *simServerDraw) addProcedure(old string, at time.Duration) {
	lasts := simLongFault + d.upTo(2*simLongFault)
	switch d.IntN(6) {
	case 0: // stops it, and starts it again later
		d.add("crash", at, lasts, old)
	case 1: // takes it for dead, here and below
		d.add("isolate", at, lasts, old)
	case 2: // services still reach it
		d.add("partition", at, lasts, append([]string{old, simtime.GroupSeparator}, d.peersOf(old)...)...)
	case 3:
		d.add("hangdisk", at, lasts, old)
	default:
		d.add("firewall", at, lasts, append([]string{old}, d.peersOf(old)...)...)
	}
	at += d.upTo(3 * time.Second)
	d.add("launch", at, 0, old+"b")
	if d.IntN(3) == 0 { // abandons the replacement, perhaps between two steps, and resumes it later
		d.add("crash", at+d.upTo(50*time.Millisecond), d.upTo(simLongFault), old+"b")
	}
	if d.IntN(3) == 0 { // starts another one
		d.add("launch", at+d.upTo(4*time.Second), 0, old+"c")
	}
}

// unsettled returns the servers that do not run on exactly one ready machine.
func (r *simRun) unsettled() (text string) {
	for _, name := range r.servers() {
		ready := slices.DeleteFunc(r.machineNames(), func(machine string) bool {
			return !strings.HasPrefix(machine, name) || !r.machine(machine).isReady
		})
		if len(ready) != 1 {
			text += fmt.Sprintf("%s runs on %q; ", name, ready)
		}
	}
	return text
}

// TestServerSimulation takes the variables of TestSimulation.
func TestServerSimulation(t *testing.T) {
	defer stabilizeScheduling()()
	runs := uint64(24)
	if testing.Short() {
		runs = 8
	}
	runs = envInt("SIM_RUNS", runs)
	counts := simulateSeeds(t, randomServerPlan, runs)
	// About one run in 1,000 needs each remedy. They must not hide a bug that makes blocking common.
	remedies := uint64(counts["superseded each other"] + counts["fenced each other"])
	require.LessOrEqual(t, remedies, 1+runs/100, "too many runs need an operator")
	events := []string{"committed", "fenced while voting", "evicted"}
	for _, what := range append(events, simServerKinds...) {
		require.NotZero(t, counts[what], "no run has %s", what)
	}
}

// mutualFencingPlan crashes two replacements, each while the other's predecessor records it.
const mutualFencingPlan = `seed 1; period 30s
firewall server1 server2 at 5s for 12s; firewall server2 server1 at 5s for 12s
firewall server1 server3 at 5s for 4s; launch server1b at 8s
hangdisk server2 at 7.9s for 1s; crash server1b at 8.5s for 12s
firewall server2 server3 at 11s for 4s; launch server2b at 14s
hangdisk server1 at 13.9s for 1s; crash server2b at 14.5s for 6s`

// The default seeds do not reach these states. These do, unless the scheduler interferes.
func TestRemediesUnblockOverlappingReplacements(t *testing.T) {
	defer stabilizeScheduling()()
	mutualFencing, err := parseSimPlan(mutualFencingPlan)
	require.NoError(t, err)
	for state, plan := range map[string]simPlan{
		"superseded each other": randomServerPlan(188156076), "fenced each other": mutualFencing,
	} {
		isReached := false
		for try := 0; try < 20 && !isReached; try++ {
			r := runSim(t, plan, slog.New(slog.DiscardHandler))
			require.Empty(t, r.rule, "%s: %s", state, r.text)
			isReached = r.counts[state] > 0
		}
		require.True(t, isReached, "in no run have servers %s: find another plan", state)
	}
}

// Each largest minority fails in turn. Every commit meanwhile takes at most simMaxCommitLatency,
// which is far below any retry timeout.
func TestMajorityHidesAnyMinority(t *testing.T) {
	skipShort(t)
	defer stabilizeScheduling()()
	const lasts, turn = 6 * time.Second, 10 * time.Second
	for _, size := range []int{3, 5} {
		for _, kind := range []string{"slowdisk", "hangdisk", "isolate", "crash"} {
			p := simPlan{seed: 1, size: size, period: turn}
			for minority := range core.FullSet(size) {
				if minority.Len() != size/2 {
					continue
				}
				for set := minority; set != 0; set &= set - 1 {
					p.add(kind, p.period, lasts, p.servers()[set.First()-1])
				}
				for at := time.Duration(0); at < turn; at += time.Second {
					p.requests = append(p.requests, simRequest{kind: "timed", at: p.period + at})
				}
				p.period += turn
			}
			r := runSim(t, p, slog.New(slog.DiscardHandler))
			require.Empty(t, r.rule, "%s, %d servers: %s", kind, size, r.text)
			require.Equal(t, len(p.requests), r.counts["timed"])
		}
	}
}

// After the longer stall the servers have exited, and their supervisors restart them.
func TestStallOfAllServersNeedsNoOperator(t *testing.T) {
	defer stabilizeScheduling()()
	for lasts, exits := range map[time.Duration]int{15 * time.Second: 0, 90 * time.Second: 3} {
		p := simPlan{seed: 1, period: lasts + 20*time.Second}
		p.add("hangdisk", 6*time.Second, lasts, p.servers()...)
		p.requests = []simRequest{{kind: "move", at: 7 * time.Second, within: p.period}}
		r := runSim(t, p, slog.New(slog.DiscardHandler))
		require.Empty(t, r.rule, r.text)
		require.Equal(t, exits, r.counts["exited in a stall"])
		require.Equal(t, 1, r.counts["committed"]+r.counts["aborted"])
	}
}
