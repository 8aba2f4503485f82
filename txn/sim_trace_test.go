package txn

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"
	"paxoscommit/specs"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// simTrace records what the simulated databases and the application see of last-resource mode, for
// trace validation against specs/LastResource.smt2. A nil *simTrace records nothing.
type simTrace struct {
	mu     sync.Mutex
	events []simEvent
}

// simEvent concerns one transaction, or else one ID range, or else a whole database.
type simEvent struct {
	kind    string // see txReplay.apply
	db      int
	tx      core.TxID
	idRange int64

	by           *simtime.Host // the client, in the events of garbage collection
	participants core.Set      // in SendRange
}

func (t *simTrace) add(e simEvent) {
	if t != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.events = append(t.events, e)
	}
}

func (t *simTrace) addBranch(kind, name string) {
	if x, ok := xid.Parse(name); ok {
		t.add(simEvent{kind: kind, db: int(x.Database), tx: x.Tx})
	}
}

// addSendRange records a call of AddRange, unless it is for a marker row or a single database.
func (t *simTrace) addSendRange(db int, r rm.Range) {
	participants := core.SetOf(uint8(db))
	for field := range strings.FieldsSeq(r.Participants) {
		num, _, _ := rm.ParseParticipant(field)
		participants = participants.With(num)
	}
	if r.ID > 0 && participants.Len() > 1 {
		t.add(simEvent{kind: "SendRange", idRange: r.ID, participants: participants})
	}
}

// addAnswer records a result of Commit, Outcome or Finish. A one-phase commit has no ID.
func (t *simTrace) addAnswer(id string, result error) {
	switch tx, _, err := link.ParseID(id); {
	case err != nil:
	case result == nil, errors.As(result, new(*LostError)):
		t.add(simEvent{kind: "AnswerCommitted", tx: tx})
	case errors.Is(result, ErrAborted):
		t.add(simEvent{kind: "AnswerAborted", tx: tx})
	}
}

// simSpec holds the initial states of the specification by number of participants, and so caches
// their successors from run to run.
var simSpec = struct {
	sync.Mutex
	initial map[int]*specs.State
}{initial: map[int]*specs.State{}}

// validate returns an error unless the events of each transaction are a behavior of the
// specification. It counts the steps that have changed a state.
func (t *simTrace) validate(counts map[string]int) error {
	simSpec.Lock()
	defer simSpec.Unlock()
	ranges, seen := map[int64]core.Set{}, map[core.TxID]bool{}
	for _, e := range t.events {
		id, _ := xid.RecordKey(e.tx)
		switch {
		case e.kind == "Restore":
			return nil
		case e.kind == "SendRange" && ranges[e.idRange] != 0:
			return fmt.Errorf("the INSERT of range %x is sent twice, which AddRange excludes", e.idRange)
		case e.kind == "SendRange":
			ranges[e.idRange] = e.participants
		case ranges[id] != 0 && !seen[e.tx]:
			seen[e.tx] = true
			counts["validated transactions"]++
			if err := newTxReplay(e.tx, ranges[id], counts).run(t.events); err != nil {
				return err
			}
		}
	}
	return nil
}

// txReplay takes the steps of the specification that the events of one transaction stand for.
type txReplay struct {
	tx           core.TxID
	participants core.Set
	names        map[int]string // of the participants other than the last resource
	counts       map[string]int

	state     *specs.State
	steps     []string
	failure   string
	collector *simtime.Host // the latest holder of the lock
	barriers  core.Set      // the databases in which it waits for a barrier
}

func newTxReplay(tx core.TxID, participants core.Set, counts map[string]int) *txReplay {
	r := &txReplay{tx: tx, participants: participants, counts: counts, names: map[int]string{}}
	for s := participants.Without(lastResourceOf(participants)); s != 0; s &= s - 1 {
		name := fmt.Sprint("r", len(r.names)+1)
		r.names[int(s.First())] = name
	}
	n := len(r.names)
	if simSpec.initial[n] == nil {
		simSpec.initial[n] = specs.LastResource(n)
	}
	r.state = simSpec.initial[n]
	return r
}

// run stops at a restore or a heuristic decision, which the specification does not have.
func (r *txReplay) run(events []simEvent) error {
	for _, e := range events {
		if !r.concerns(e) {
			continue
		}
		if e.kind == "Restore" || e.kind == "Heuristic" {
			break
		}
		r.apply(e)
		if r.failure != "" {
			return fmt.Errorf("transaction %s is no behavior of LastResource.smt2: %s after\n%s",
				link.ID(r.tx, r.participants), r.failure, strings.Join(r.steps, ", "))
		}
	}
	return nil
}

func (r *txReplay) concerns(e simEvent) bool {
	switch id, _ := xid.RecordKey(r.tx); {
	case e.tx != core.TxID{}:
		return e.tx == r.tx
	case e.idRange != 0:
		return e.idRange == id
	}
	return r.participants.Has(uint8(e.db))
}

// apply is the refinement mapping. No database sees Vote, GiveUp and Learn, so they are taken when
// an event needs them. Learn also follows each sync, because a collector may delete the record
// while the answer is on its way.
func (r *txReplay) apply(e simEvent) {
	name := r.names[e.db]
	switch e.kind {
	case "SendRange":
	case "AddRange", "Fence", "Rollback", "Unlock", "Delete", "GiveUp":
		r.must(e.kind)
	case "Prepare", "Drop":
		r.must(e.kind + " " + name)
		if e.kind == "Prepare" && r.state.Holds("locked") {
			r.counts["prepared during a collection"]++
		}
	case "SendDecide":
		for i := range len(r.names) {
			r.must(fmt.Sprint("Vote r", i+1))
		}
		r.must("SendDecide")
	case "Commit":
		r.must("Insert")
		r.must("Commit")
	case "CommitPrepared":
		r.must("Resolve " + name + " Committed")
	case "RollbackPrepared":
		r.learnAbort()
		r.must("Resolve " + name + " Aborted")
	case "AnswerCommitted":
		r.require("toldCommit")
	case "AnswerAborted":
		r.learnAbort()
		r.require("toldAbort")
	case "Lock":
		r.collector, r.barriers = e.by, 0
		r.must("Lock")
	case "Sync", "Failover", "Retire", "Recover", "SendBarrier":
		if name == "" {
			r.applyToLastResource(e)
		} else {
			r.applyToParticipant(e, name)
		}
	default:
		panic("unknown kind of event: " + e.kind)
	}
}

func (r *txReplay) applyToLastResource(e simEvent) {
	switch e.kind {
	case "Sync":
		r.must("SyncLast")
		r.must("Learn")
	case "Failover":
		r.must("FailoverLast")
	}
}

// applyToParticipant only tries the collector's checks. If one has failed, Delete is not enabled.
func (r *txReplay) applyToParticipant(e simEvent, name string) {
	switch db := uint8(e.db); e.kind {
	case "Recover":
		if e.by == r.collector {
			r.try("ListBranches " + name)
		}
	case "SendBarrier":
		if e.by == r.collector {
			r.barriers = r.barriers.With(db)
		}
	case "Sync":
		r.must("Sync " + name)
		if r.barriers.Has(db) {
			r.barriers = r.barriers.Without(db)
			r.try("Barrier " + name)
		}
	default: // Failover, Retire
		r.must(e.kind + " " + name)
	}
}

// learnAbort assumes that the owner has given up if nothing else explains an abort. It must then
// never send its commit.
func (r *txReplay) learnAbort() {
	r.must("Learn")
	if !r.state.Holds("toldAbort") && r.try("GiveUp") {
		r.must("Learn")
	}
}

// try takes a step if it is enabled.
func (r *txReplay) try(step string) bool {
	next := r.state.Step(step)
	if next != nil && next != r.state && r.failure == "" {
		r.state, r.steps = next, append(r.steps, step)
		action, _, _ := strings.Cut(step, " ")
		r.counts[action]++
	}
	return next != nil
}

func (r *txReplay) must(step string) {
	if r.failure == "" && !r.try(step) {
		r.failure = step + " is not enabled"
	}
}

func (r *txReplay) require(answer string) {
	if !r.state.Holds(answer) {
		r.failure = "the application has an answer, but " + answer + " is false"
	}
}

func TestTraceValidationRejectsWrongRuns(t *testing.T) {
	const (
		voted   = "Prepare@1 Sync@1 "
		decided = voted + "SendDecide Commit Sync@2 "
		applied = decided + "CommitPrepared@1 AnswerCommitted "
		checked = "Recover@1 SendBarrier@1 Sync@1 "
	)
	for run, want := range map[string]string{
		applied + "Lock " + checked + "Delete":        "",
		applied + checked + "Lock Delete":             "Delete is not",
		applied + "Lock Recover@1 Sync@1 Delete":      "Delete is not",
		decided + "Lock " + checked + "Delete":        "Delete is not",
		decided + "AnswerAborted":                     "toldAbort is false",
		voted + "SendDecide Commit AnswerCommitted":   "toldCommit is false",
		voted + "SendDecide Commit CommitPrepared@1":  "Resolve r1 Committed is not",
		voted + "SendDecide Fence RollbackPrepared@1": "Resolve r1 Aborted is not",
		voted + "SendDecide Fence Commit":             "Insert is not",
		voted + "RollbackPrepared@1 SendDecide":       "SendDecide is not",
		"Prepare@1 SendDecide":                        "Vote r1 is not",
		"SendRange":                                   "sent twice",
	} {
		var trace simTrace
		x := foreignLastResourceTx(1)
		for word := range strings.FieldsSeq("SendRange AddRange Sync@2 " + run) {
			kind, db, _ := strings.Cut(word, "@")
			e := simEvent{kind: kind, tx: x.id, idRange: foreignRange, participants: x.participants}
			e.db, _ = strconv.Atoi(db)
			trace.add(e)
		}
		if err := trace.validate(map[string]int{}); want == "" {
			require.NoError(t, err, run)
		} else {
			require.ErrorContains(t, err, want, run)
		}
	}
}
