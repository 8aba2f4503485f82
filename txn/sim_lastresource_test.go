package txn

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"
	"paxoscommit/specs"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

const (
	gcDatabases = 4
	gcScale     = time.Minute // Config.hour, so that a client uses a range for a second
)

// gcRun simulates the life cycle of the decision log, which takes days, in seconds. Two services
// commit in last-resource mode over two to four databases, while ranges expire, collectors delete
// them, and operators call Finish and retire a database. No database is restored from a backup.
//
// Each transaction writes a row of its own, so the data shows its outcome after its record is gone.
type gcRun struct {
	w       *simtime.World
	dbs     [gcDatabases + 1]*simDB // by number
	sets    []core.Set              // of participants
	retired atomic.Int32            // the number of a database, or 0
	trace   simTrace

	mu     sync.Mutex
	txs    map[core.TxID]core.Set
	counts map[string]int
}

func ownRow(tx core.TxID) int { return int(tx.Word()) }

// TestLastResourceSimulation runs SIM_RUNS seeds from SIM_SEED on, and validates each run against
// the proof. Without SIM_RUNS or -short, it continues until the runs have taken every step of the
// proof, and had every rare event. Go's scheduler varies the run of a seed, so no fixed number
// would always do.
func TestLastResourceSimulation(t *testing.T) {
	defer stabilizeScheduling()()
	var missing []string
	runs := uint64(100)
	if testing.Short() {
		runs = 10
	} else if os.Getenv("SIM_RUNS") == "" {
		missing = append([]string{
			"committed in 2", "committed in 3", "committed in 4", "overlapped", "answer of Outcome",
			"recovered in Open", "prepared during a collection", "collector asked an old copy",
			"operator chose true", "operator chose false", "heuristic record vanished",
		}, specs.LastResource(1).Actions()...)
	}
	first, runs, counts := envInt("SIM_SEED", 1), envInt("SIM_RUNS", runs), map[string]int{}
	for seed := first; seed < first+runs || len(missing) > 0; seed++ {
		require.Less(t, seed, first+5*runs, "no run has %q", missing)
		runtime.GC()
		r := &gcRun{txs: map[core.TxID]core.Set{}, counts: counts}
		var unsettled error
		leak := simtime.Run(t, func(*testing.T) { unsettled = r.simulate(seed) })
		for _, err := range []error{r.trace.validate(counts), r.checkOutcomes(), unsettled, leak} {
			require.NoError(t, err, "Replay: SIM_SEED=%d SIM_RUNS=1 go test -count 20 -run %s .",
				seed, t.Name())
		}
		missing = slices.DeleteFunc(missing, func(what string) bool { return counts[what] > 0 })
	}
	t.Log(counts)
}

// simulate returns an error if the databases do not settle after the faults.
func (r *gcRun) simulate(seed uint64) error {
	random := rand.New(rand.NewPCG(seed, 1<<41))
	r.w = simtime.New(seed, simFaultPeriod, nil)
	for n := 1; n <= gcDatabases; n++ {
		d := newSimDB(r.w, n, random.IntN(4) == 0)
		d.trace, d.isNeverRestored = &r.trace, true
		d.day = time.Duration(500+random.IntN(2000)) * time.Millisecond
		r.dbs[n] = d
		r.plantOrphans(d)
		r.w.Process(d.host(), d.run)
	}
	for len(r.sets) < 3 {
		if set := core.Set(random.IntN(1 << gcDatabases)); set.Len() > 1 {
			r.sets = append(r.sets, set)
		}
	}
	for range 1 + random.IntN(6) {
		r.w.Schedule(r.randomFaults(random))
	}
	services := slices.Clone(simServices)
	if random.IntN(4) == 0 {
		services = append(services, strayService)
	}
	for _, name := range services {
		r.w.Process(name, r.service)
	}
	restart := simtime.Fault{Kind: "crash", Who: services, For: time.Millisecond}
	time.Sleep(simFaultPeriod / 2)
	if random.IntN(3) == 0 {
		n := 1 + random.IntN(gcDatabases)
		r.trace.add(simEvent{kind: "Retire", db: n})
		r.retired.Store(int32(n))
		r.w.Begin(restart)
	}
	time.Sleep(simFaultPeriod / 2)
	r.w.Calm()
	time.Sleep(3 * time.Second) // no fault lasts longer
	r.w.Begin(restart)          // only Open unlists a retired database, in the others that are up
	for r.checkSettled() != nil && r.w.Since() < time.Minute {
		time.Sleep(100 * time.Millisecond)
	}
	defer time.Sleep(time.Minute) // abandoned operations time out
	return errors.Join(r.checkSettled(), r.w.Stop())
}

// plantOrphans prepares branches whose range no database has, so that operators may choose freely.
func (r *gcRun) plantOrphans(d *simDB) {
	if d.n == gcDatabases { // their last resource
		return
	}
	for seq := range 2 {
		tx, all := foreignLastResourceTx(seq+1).id, core.FullSet(gcDatabases)
		r.txs[tx] = all.Without(gcDatabases)
		s := &simSession{writes: map[int]int{ownRow(tx): 1}}
		d.misuse = d.prepare(s, xid.Namespace{Cluster: "sim"}.Format(tx, all, uint8(d.n)), nil)
		d.end(s)
	}
	d.standby = len(d.log)
}

// randomFaults returns a failover, the crash of a service, or a network fault.
func (r *gcRun) randomFaults(random *rand.Rand) []simtime.Fault {
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	set := r.sets[random.IntN(len(r.sets))]
	d, event := r.dbs[set.First()], "prepared "
	if random.IntN(2) == 0 {
		d, event = r.dbs[lastResourceOf(set)], "decided "
	}
	f := simtime.Fault{At: upTo(simFaultPeriod), For: upTo(2 * time.Second)}
	if random.IntN(2) == 0 {
		f.At, f.Event, f.N = 0, event+d.host(), 1+random.IntN(10)
	}
	service := simServices[random.IntN(len(simServices))]
	switch kind := random.IntN(3); {
	case kind == 0 && !d.maria:
		lag := f
		lag.Kind, lag.Who = "cut", []string{d.host(), d.standbyName()}
		lag.At = max(0, f.At-upTo(f.For+1))
		f.Kind, f.Who, f.For = "crash", []string{d.host()}, f.For/4
		return []simtime.Fault{lag, f}
	case kind == 0:
		f.Kind, f.Who = "crash", []string{d.host()}
	case kind == 1:
		f.Kind, f.Who, f.For = "crash", []string{service}, f.For/4
	default:
		f.Kind = []string{"cut", "mute", "slow", "reset", "hold"}[random.IntN(5)]
		f.Who = []string{service, d.host()}
	}
	return []simtime.Fault{f}
}

func (r *gcRun) count(what string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[what]++
}

// Write receives the log of the clients.
func (r *gcRun) Write(line []byte) (int, error) {
	if strings.Contains(string(line), "recovery committed in-doubt transactions") {
		r.count("recovered in Open")
	}
	return len(line), nil
}

// live returns the databases of a set that are not retired.
func (r *gcRun) live(set core.Set) (dbs []*simDB) {
	for ; set != 0; set &= set - 1 {
		if int32(set.First()) != r.retired.Load() {
			dbs = append(dbs, r.dbs[set.First()])
		}
	}
	return dbs
}

// hasCommitted reports whether the write of a transaction is visible.
func (d *simDB) hasCommitted(tx core.TxID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rows[ownRow(tx)] != 0
}

// checkOutcomes compares the data of all participants, their records, and all answers. Unlike trace
// validation it covers heuristic completion (T9).
func (r *gcRun) checkOutcomes() error {
	outcomes := map[core.TxID]bool{}
	for tx, set := range r.txs {
		dbs := r.live(set)
		outcomes[tx] = dbs[0].hasCommitted(tx)
		for _, d := range r.live(core.FullSet(gcDatabases)) {
			if record := d.decision(tx); record != "" && (record == "committed") != outcomes[tx] {
				return fmt.Errorf("%s: the data contradicts the record in %s", link.ID(tx, set), d.host())
			}
		}
		for _, d := range dbs {
			if d.hasCommitted(tx) != outcomes[tx] {
				return fmt.Errorf("atomicity: %s has committed in only one of %s and %s",
					link.ID(tx, set), dbs[0].host(), d.host())
			}
		}
	}
	for _, e := range r.trace.events {
		if strings.HasPrefix(e.kind, "Answer") && (e.kind == "AnswerCommitted") != outcomes[e.tx] {
			return fmt.Errorf("%s: the data contradicts %s", link.ID(e.tx, r.txs[e.tx]), e.kind)
		}
	}
	return nil
}

// checkSettled returns nil if no branch is prepared, and only rows that T5 retains are left: a
// range whose marker row expired before it was inserted, and its other marker rows.
func (r *gcRun) checkSettled() error {
	for _, d := range r.dbs[1:] {
		d.mu.Lock()
		defer d.mu.Unlock()
	}
	for _, d := range r.live(core.FullSet(gcDatabases)) {
		if d.misuse != nil {
			return d.misuse
		}
		for name := range d.prepared {
			return fmt.Errorf("%s stays prepared", name)
		}
		for id, row := range d.ranges {
			isNeeded := false
			for field := range strings.FieldsSeq(row.Participants) {
				num, _, _ := rm.ParseParticipant(field)
				isLive := int32(num) != r.retired.Load()
				isNeeded = isNeeded || isLive && r.dbs[num].hasRange(-id) != (id > 0)
			}
			if d.hasRange(id) && !isNeeded {
				return fmt.Errorf("%s never deletes row %x for %q", d.host(), id, row.Participants)
			}
		}
	}
	return nil
}
