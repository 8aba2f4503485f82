package txn

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/xid"
)

// tracer reports the client's work to Config.Hooks as nested tracing spans, which the API calls
// phases. It is nil without hooks, and then all methods in this file return immediately and
// allocate nothing.
//
// Invariant: no hook is called under a lock that another transaction needs, so a hook cannot stall
// or deadlock the state machines.
type tracer struct {
	hooks []Hook
	log   *slog.Logger

	mu         sync.Mutex
	recoveries map[branchID]recoverySpan
}

func newTracer(hooks []Hook, log *slog.Logger) *tracer {
	if len(hooks) == 0 {
		return nil
	}
	return &tracer{hooks: slices.Clone(hooks), log: log, recoveries: map[branchID]recoverySpan{}}
}

// span is a phase that has started. A nil span does nothing.
type span struct {
	tracer *tracer
	ctx    context.Context // for nested phases
	event  Event
	ends   []func(Event)
}

// start calls the hooks, and returns the context for nested phases.
func (tr *tracer) start(ctx context.Context, e Event) (context.Context, *span) {
	if tr == nil {
		return ctx, nil
	}
	s := &span{tracer: tr, ctx: ctx, event: e}
	for _, hook := range tr.hooks {
		tr.guard(e.Phase, func() {
			nested, end := hook(s.ctx, e)
			if nested != nil { // otherwise the client would panic outside the guard
				s.ctx = nested
			}
			if end != nil {
				s.ends = append(s.ends, end)
			}
		})
	}
	return s.ctx, s
}

func (s *span) end(err error) {
	if s == nil {
		return
	}
	e := s.event
	e.Err = err
	for _, end := range slices.Backward(s.ends) {
		s.tracer.guard(e.Phase, func() { end(e) })
	}
}

// guard calls a hook, and logs its panic. A panic in the middle of Begin or Commit would skip the
// rollback, so a service that recovers from the panic would keep the connections and the locks
// forever.
func (tr *tracer) guard(phase Phase, call func()) {
	defer func() {
		if value := recover(); value != nil {
			tr.log.Error("hook panicked; continuing", "phase", phase, "panic", value)
			// Log the stack separately: stacks differ, so the logger could not deduplicate an
			// error message that included one.
			tr.log.Debug("stack of the hook's panic", "stack", string(debug.Stack()))
		}
	}()
	call()
}

// errPanicked is the error of a phase that ends because the application panicked.
var errPanicked = errors.New("txn: the transaction's function panicked")

// commitTrace holds the spans of one call of Commit. A nil commitTrace does nothing.
type commitTrace struct {
	commit *span

	mu        sync.Mutex // serializes starting and ending the decide span
	preparing int        // branches that have not voted; 0 in last-resource mode
	decide    *span      // the wait for the servers
	decided   bool
}

func (tr *tracer) startCommit(ctx context.Context) (context.Context, *commitTrace) {
	if tr == nil {
		return ctx, nil
	}
	ctx, s := tr.start(ctx, Event{Phase: PhaseCommit})
	return ctx, &commitTrace{commit: s}
}

// startProtocol exposes the transaction ID to the hooks, just before two-phase commit starts. Hooks
// must not see the ID earlier, because a one-phase commit records no outcome for it: Outcome would
// report the committed transaction as aborted, or another transaction would reuse the ID (mutant
// hook-reports-unrecorded-id).
func (c *commitTrace) startProtocol(t *txState) {
	if c == nil {
		return
	}
	c.commit.event.ID = xid.XID{Tx: t.id, Participants: t.participants}.ID()
	if !xid.IsLastResource(t.id) {
		c.preparing = t.participants.Len()
	}
}

// noteVote starts the wait for the servers after the last vote.
func (c *commitTrace) noteVote(tr *tracer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.preparing--; c.preparing == 0 && !c.decided {
		_, c.decide = tr.start(c.commit.ctx, Event{Phase: PhaseDecide, ID: c.commit.event.ID})
	}
}

func (c *commitTrace) endDecide(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.decide.end(err)
	c.decide, c.decided = nil, true
}

func (c *commitTrace) end(err error) {
	if c != nil {
		c.endDecide(err)
		c.commit.end(err)
	}
}

// startOperation starts the phase of an operation that belongs to a call of Commit or to a
// recovery. It returns nil for background operations: those that run the abort protocol for a
// transaction that was already rolled back, and those that confirm an outcome to a server.
func (tr *tracer) startOperation(op *operation) *span {
	if tr == nil {
		return nil
	}
	m := &op.request
	x, phase := xid.XID{Tx: m.Tx, Participants: m.Members, Database: m.To.ID}, phaseOf(m)
	if op.t == nil {
		return tr.startRecoveryStep(x, phase)
	}
	c := op.t.trace
	if c == nil || c.commit.event.ID == "" {
		return nil
	}
	if phase != PhasePrepare {
		c.endDecide(nil)
	}
	_, s := tr.start(c.commit.ctx, Event{Phase: phase, ID: x.ID(), Database: int(x.Database)})
	return s
}

func phaseOf(m *core.Message) Phase {
	switch {
	case m.Type == core.MsgAbort:
		return PhaseRollback
	case xid.IsLastResource(m.Tx) && lastResourceOf(m.Members) == m.To.ID:
		return PhaseDecide
	case m.Type == core.MsgPrepare:
		return PhasePrepare
	}
	return PhaseCommitPrepared
}

func (tr *tracer) endOperation(op *operation, s *span, err error) {
	if s == nil {
		return
	}
	s.end(err)
	switch phase := s.event.Phase; {
	case phase == PhasePrepare && op.t != nil:
		op.t.trace.noteVote(tr)
	case err == nil && (phase == PhaseCommitPrepared || phase == PhaseRollback):
		tr.endRecovery(branchID{op.request.Tx, op.request.To.ID}, nil)
	}
}

// recoverySpan is the phase of a branch that is being recovered.
type recoverySpan struct {
	*span
	text  string // the XID
	began time.Time
}

var errStillInDoubt = errors.New("txn: the branch is still in doubt")

// startRecovery starts the recovery phase of a branch, unless that phase has already started. Calls
// for the same database are never concurrent.
func (tr *tracer) startRecovery(ctx context.Context, x xid.XID, text string) {
	if tr == nil {
		return
	}
	id := branchID{x.Tx, x.Database}
	tr.mu.Lock()
	_, isRunning := tr.recoveries[id]
	tr.mu.Unlock()
	if isRunning {
		return
	}
	_, s := tr.start(ctx, Event{Phase: PhaseRecover, ID: x.ID(), Database: int(x.Database)})
	tr.mu.Lock()
	defer tr.mu.Unlock()
	tr.recoveries[id] = recoverySpan{s, text, time.Now()}
}

// startRecoveryStep starts a phase within the recovery of branch x. If x is not being recovered, it
// uses the recovery of another branch of the transaction, so that a lookup in the last resource
// also has a parent phase. It returns nil if the transaction is not being recovered.
func (tr *tracer) startRecoveryStep(x xid.XID, phase Phase) *span {
	if tr == nil {
		return nil
	}
	tr.mu.Lock()
	parent, ok := tr.recoveries[branchID{x.Tx, x.Database}]
	for s := x.Participants; s != 0 && !ok; s &= s - 1 {
		parent, ok = tr.recoveries[branchID{x.Tx, s.First()}]
	}
	tr.mu.Unlock()
	if !ok {
		return nil
	}
	_, s := tr.start(parent.ctx, Event{Phase: phase, ID: x.ID(), Database: int(x.Database)})
	return s
}

func (tr *tracer) endRecovery(id branchID, err error) {
	if tr == nil {
		return
	}
	tr.mu.Lock()
	r := tr.recoveries[id]
	delete(tr.recoveries, id)
	tr.mu.Unlock()
	r.end(err)
}

// sweepRecoveries takes the result of a scan. It ends the recoveries of branches that another
// client has resolved, and those that have run for at least limit, so that no phase stays open
// forever.
func (tr *tracer) sweepRecoveries(num uint8, inDoubt []string, limit time.Duration) {
	for id, r := range tr.recoveriesIn(num) {
		if !slices.Contains(inDoubt, r.text) {
			tr.endRecovery(id, nil)
		} else if time.Since(r.began) >= limit {
			tr.endRecovery(id, errStillInDoubt)
		}
	}
}

// abandonRecoveries ends all recoveries in a database with an error.
func (tr *tracer) abandonRecoveries(num uint8, err error) {
	for id := range tr.recoveriesIn(num) {
		tr.endRecovery(id, err)
	}
}

func (tr *tracer) recoveriesIn(num uint8) map[branchID]recoverySpan {
	if tr == nil {
		return nil
	}
	tr.mu.Lock()
	defer tr.mu.Unlock()
	found := maps.Clone(tr.recoveries)
	maps.DeleteFunc(found, func(id branchID, _ recoverySpan) bool { return id.num != num })
	return found
}
