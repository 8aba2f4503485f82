package cut

import (
	"errors"
	"fmt"
	"iter"
	"math/bits"
	"slices"
	"strings"
	"testing"

	"paxoscommit/checker/mc"

	"github.com/stretchr/testify/require"
)

// The model has three databases, two writers and one attempt of a reader, each over any subset of
// the databases. Nothing is forced to take a step, so every crash and pause is included. It has no
// clock: a gate can expire at any moment. It is written by hand, and shares no code with Take.
//
// Each writer has a decision record, so one with a single database stands for a transaction that
// has called Tx.ID. Only the first writer can lose its ID range.

// dbSet has bit i for database i+1.
type dbSet uint8

const (
	modelDBs       = 3
	allDBs   dbSet = 1<<modelDBs - 1
	servers  dbSet = 1 << modelDBs // as a decider: Paxos Commit servers, which have no gate
)

func (s dbSet) each() iter.Seq[dbSet] {
	return func(yield func(dbSet) bool) {
		for s != 0 && yield(s&-s) {
			s &= s - 1
		}
	}
}

func (s dbSet) index() int { return bits.TrailingZeros8(uint8(s)) }

type outcome uint8

const (
	undecided outcome = iota
	committed
	aborted
	rangeLost // undecided, and the last resource no longer has the ID range
	expired   // the same, and an operator has been told so
	forced    // the operator has committed the prepared branches
)

type writer struct {
	members, decider dbSet
	marked           dbSet // participants whose catalog names the decider
	prepared, ended  dbSet
	outcome          outcome
}

func (w writer) participants() dbSet { return w.members &^ w.decider }

// effect returns the databases that hold the transaction's writes once phase two is complete.
func (w writer) effect() dbSet {
	switch w.outcome {
	case committed:
		return w.members
	case forced:
		return w.participants()
	default:
		return 0
	}
}

func (w writer) visible() dbSet { return w.effect() & (w.decider | w.ended) }
func (w writer) inDoubt() dbSet { return w.prepared &^ w.ended }

type phase uint8

const (
	idle phase = iota
	discovering
	locking
	listing
	classifying
	draining
	snapshotting
	unlocking
	verifying
	returned
	failed
)

type reader struct {
	phase         phase
	members, todo dbSet
	gated, locked dbSet
	listed, saw   [2]dbSet // by writer: where it was found prepared; which snapshots have it
	ignored       [2]bool  // by writer: it was prepared and undecided
	isUncovered   bool     // a snapshot names a decider without a gate
	// instants has bit k if, at some moment since the call, k was the set of committed writers.
	instants uint8
}

type state struct {
	writers [2]writer
	reader  reader
}

// step is an action together with its result.
type step struct {
	name   string
	writer int // from 1, or 0 for the reader
	db     dbSet
	next   state
}

func (a step) String() string {
	text := a.name
	if a.writer > 0 {
		text = fmt.Sprintf("T%d %s", a.writer, text)
	}
	if a.db != 0 {
		text += fmt.Sprint(" db", a.db.index()+1)
	}
	return text
}

// model is the protocol. Each field removes one rule.
type model struct {
	noMemberGates, noOutsideGates, noDrain, noConfirmation, noRecheck, noRangeCheck bool

	onePhase bool // a writer with one database commits without a decision record

	only []state // if set, the initial states
}

func lastResourceWriter(members dbSet) writer {
	return writer{members: members, decider: 1 << (bits.Len8(uint8(members)) - 1)}
}

func (m model) Init() (all []state) {
	if m.only != nil {
		return m.only
	}
	var writers []writer
	for members := dbSet(1); members <= allDBs; members++ {
		writers = append(writers, lastResourceWriter(members))
	}
	writers = append(writers, writer{members: 0b011, decider: servers})
	for i, a := range writers {
		for _, b := range writers[i:] {
			for members := dbSet(1); members <= allDBs; members++ {
				all = append(all, state{[2]writer{a, b}, reader{members: members}})
			}
		}
	}
	return all
}

func (model) Next(_ state, a step) state { return a.next }

func (model) AppendKey(key []byte, s state) []byte {
	r, flags := s.reader, byte(0)
	for i, w := range s.writers {
		key = append(key, byte(w.members|w.decider<<3), byte(w.marked|w.prepared<<3),
			byte(w.ended)|byte(w.outcome)<<3, byte(r.listed[i]|r.saw[i]<<3))
	}
	for i, flag := range []bool{r.ignored[0], r.ignored[1], r.isUncovered} {
		if flag {
			flags |= 1 << i
		}
	}
	return append(key, byte(r.phase)|flags<<4, byte(r.members|r.todo<<3), byte(r.gated|r.locked<<4),
		r.instants)
}

func (m model) Actions(s state, steps []step) []step {
	if s.reader.phase >= returned {
		return steps
	}
	first := len(steps)
	for i := range s.writers {
		steps = m.writerSteps(s, i, steps)
	}
	steps = m.readerSteps(s, steps)
	for i := first; i < len(steps); i++ {
		switch next := &steps[i].next; next.reader.phase {
		case failed:
			*next = state{reader: reader{phase: failed}}
		case idle:
		default:
			next.reader.instants |= 1 << next.committedSet()
		}
	}
	return steps
}

func (s state) committedSet() (set uint8) {
	for i, w := range s.writers {
		if w.effect() != 0 {
			set |= 1 << i
		}
	}
	return set
}

// writerSteps appends what a service, recovery or an operator can do with one transaction.
func (m model) writerSteps(s state, i int, steps []step) []step {
	w := s.writers[i]
	add := func(name string, db dbSet, change func(*writer)) {
		next := s
		change(&next.writers[i])
		steps = append(steps, step{name, i + 1, db, next})
	}
	decide := func(name string, o outcome) { add(name, 0, func(w *writer) { w.outcome = o }) }
	for db := range (w.participants() &^ w.marked).each() {
		add("writes marker in", db, func(w *writer) { w.marked |= db })
	}
	if w.marked != w.participants() {
		return steps
	}
	for db := range (w.participants() &^ w.prepared).each() {
		add("prepares", db, func(w *writer) { w.prepared |= db })
	}
	isOpen := s.reader.locked&w.decider == 0 || m.onePhase && w.participants() == 0
	isReady := w.prepared == w.participants()
	switch w.outcome {
	case undecided:
		if isOpen && isReady {
			decide("commits", committed)
		}
		if isOpen && w.prepared != 0 {
			decide("is aborted by recovery", aborted)
		}
		if w.decider != servers && w.participants() != 0 && i == 0 {
			decide("loses its ID range", rangeLost)
		}
	case rangeLost:
		if isOpen && isReady { // the lookup writes, so it waits at the gate
			decide("is reported as expired", expired)
		}
	case expired: // the operator's record does not pass the gate
		decide("is committed by an operator", forced)
	default:
		for db := range w.inDoubt().each() {
			add("is resolved in", db, func(w *writer) { w.ended |= db })
		}
	}
	return steps
}

var phaseNames = map[phase]string{
	idle: "View is called", discovering: "discover", locking: "lock gate", listing: "list",
	classifying: "read decisions", draining: "drained", snapshotting: "snapshot",
	unlocking: "unlock gate", verifying: "verify",
}

// readerSteps appends the reader's requests, which reach the databases of a phase in any order.
func (m model) readerSteps(s state, steps []step) []step {
	for db := range s.reader.locked.each() {
		next := s
		next.reader.locked &^= db
		steps = append(steps, step{"gate expires in", 0, db, next})
	}
	request := func(db dbSet) {
		next := s
		next.reader.todo &^= db
		if m.request(&next, db) {
			if r := &next.reader; r.todo == 0 && r.phase != failed {
				r.advance()
			}
			steps = append(steps, step{phaseNames[s.reader.phase], 0, db, next})
		}
	}
	if s.reader.todo == 0 {
		request(0)
	}
	for db := range s.reader.todo.each() {
		request(db)
	}
	return steps
}

func (r *reader) advance() {
	switch r.phase++; r.phase {
	case discovering, listing, draining, snapshotting:
		r.todo = r.members
	case locking, classifying, unlocking:
		r.todo = r.gated
	default:
	}
}

// request performs the reader's request to a database, and reports false if that has to wait.
func (m model) request(s *state, db dbSet) bool {
	r, fails := &s.reader, false
	switch r.phase {
	case discovering:
		r.gated |= s.decidersIn(db)
		if !m.noMemberGates {
			r.gated |= db
		}
		if m.noOutsideGates {
			r.gated &= r.members | servers
		}
		fails = r.gated&servers != 0
	case locking:
		r.locked |= db
	case listing, classifying, draining:
		return m.noDrain || s.drain(db)
	case snapshotting:
		for i, w := range s.writers {
			r.saw[i] |= w.visible() & db
		}
		missing := s.decidersIn(db) &^ r.gated
		r.isUncovered = r.isUncovered || missing != 0 && !m.noOutsideGates
	case unlocking:
		fails = r.locked&db != db && !m.noConfirmation
		r.locked &^= db
	case verifying:
		fails = r.isUncovered && !m.noRecheck
		for i, w := range s.writers {
			fails = fails || r.ignored[i] && w.outcome >= rangeLost && !m.noRangeCheck
		}
	default:
	}
	if fails {
		r.phase = failed
	}
	return true
}

// drain is request for the three phases of the drain.
func (s *state) drain(db dbSet) bool {
	r := &s.reader
	for i, w := range s.writers {
		switch {
		case r.phase == listing && w.inDoubt()&db != 0:
			r.listed[i] |= db
			if r.gated&w.decider == 0 {
				r.phase = failed
			}
		case r.phase == classifying && w.decider == db && r.listed[i] != 0 && w.effect() == 0:
			r.listed[i], r.ignored[i] = 0, true
		case r.phase == draining && r.listed[i]&db != 0:
			if w.inDoubt()&db != 0 {
				return false
			}
			r.listed[i] &^= db
		}
	}
	return true
}

func (s state) decidersIn(db dbSet) (set dbSet) {
	for _, w := range s.writers {
		if w.marked&db != 0 {
			set |= w.decider
		}
	}
	return set
}

// checkInstant requires that the snapshots hold exactly the transactions that were committed at one
// moment between the call and the return. That implies atomicity, freshness and real-time order.
func checkInstant(s state) error {
	r := s.reader
	if r.phase != returned {
		return nil
	}
	for set := range 4 {
		matches := r.instants&(1<<set) != 0
		for i, w := range s.writers {
			want := dbSet(0)
			if set&(1<<i) != 0 {
				want = w.effect() & r.members
			}
			matches = matches && r.saw[i] == want
		}
		if matches {
			return nil
		}
	}
	return errors.New("the snapshots show a state that did not exist during the call")
}

type property = mc.Property[state, step]

var oneInstant = property{Name: "one instant", Kind: mc.Always, Check: checkInstant}

func returnsWith(name string, goal func(state) bool) property {
	return property{Name: name, Kind: mc.Sometimes, Goal: func(s state) bool {
		return s.reader.phase == returned && goal(s)
	}}
}

func TestModelSnapshotsShowOneInstant(t *testing.T) {
	if testing.Short() {
		t.Skip("explores 8 million states")
	}
	report, err := mc.Explore(model{}, []property{
		oneInstant,
		returnsWith("two transactions in all databases", func(s state) bool {
			return s.reader.saw == [2]dbSet{allDBs, allDBs}
		}),
		returnsWith("an undecided branch", func(s state) bool { return s.reader.ignored[0] }),
		returnsWith("a gate outside the View", func(s state) bool {
			return s.reader.gated != s.reader.members
		}),
		returnsWith("a heuristic commit", func(s state) bool {
			return s.writers[0].outcome == forced && s.reader.saw[0] == 0b011
		}),
	}, mc.Options{})
	require.NoError(t, err)
	for _, f := range report.Findings() {
		require.Equal(t, mc.Holds, f.Verdict, "%s:\n%s", f.Property, strings.Join(f.Actions, "\n"))
	}
	require.True(t, report.Complete)
	require.EqualValues(t, 8_480_942, report.Distinct)
}

func TestModelNeedsEveryRule(t *testing.T) {
	start := func(first, second, view dbSet) []state {
		writers := [2]writer{lastResourceWriter(first), lastResourceWriter(second)}
		return []state{{writers, reader{members: view}}}
	}
	// Money moves from database 2 to 1, and from 1 to 3. No marker in 2 or 3 names a decider.
	chain := start(0b011, 0b101, 0b110)
	outside, separate := start(0b111, 0b001, 0b011), start(0b001, 0b010, 0b011)
	all := model{only: slices.Concat(chain, outside, separate)}
	report, err := mc.Explore(all, []property{oneInstant}, mc.Options{})
	require.NoError(t, err)
	require.Equal(t, mc.Holds, report.Verdict, "with all rules")
	for name, m := range map[string]model{
		"gates in the databases of the View": {noMemberGates: true, only: chain},
		"gates in other last resources":      {noOutsideGates: true, only: outside},
		"drain":                              {noDrain: true, only: outside},
		"confirmation":                       {noConfirmation: true, only: outside},
		"recheck":                            {noRecheck: true, only: outside},
		"range check":                        {noRangeCheck: true, only: outside},
		// View documents this limit: it does not order transactions that write one database.
		"decision record": {onePhase: true, only: separate},
	} {
		t.Run(name, func(t *testing.T) {
			report, err := mc.Explore(m, []property{oneInstant}, mc.Options{})
			require.NoError(t, err)
			require.Equal(t, mc.Violated, report.Verdict, "without the rule")
			t.Log(strings.Join(report.Findings()[0].Actions, "; "))
		})
	}
}
