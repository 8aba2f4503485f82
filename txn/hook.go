package txn

import "context"

// Hook observes the phases of transactions and of recovery, for tracing and metrics. The module
// txn/telemetry has hooks for OpenTelemetry and Prometheus.
//
// The client calls a hook when a phase starts, and calls the returned function exactly once when
// the phase ends, perhaps in another goroutine. That function may be nil. The hook must return ctx,
// or a context that only adds values to it. Nested phases get that context.
//
// The phases of a transaction get the values of the context that was passed to Do, Run, Begin or
// Commit. A phase can outlast that call, because the protocol continues if the caller stops
// waiting.
//
// Hooks are called concurrently, and never under the client's lock, so they may call Client.Stats.
// They run on the commit path while rows are locked: they must be fast, and must not run
// transactions. The client logs a hook's panic, and continues.
type Hook func(ctx context.Context, start Event) (context.Context, func(end Event))

// Event describes a phase to a Hook.
type Event struct {
	Phase Phase
	// ID is the transaction's ID, as Client.Outcome takes it. It is empty unless the transaction uses
	// two-phase commit, because nothing records the outcome of a one-phase commit. In PhaseCommit
	// it is set only when the phase ends. In PhaseAttempt and PhaseBegin it is never set.
	ID string
	// Database is the number of the participant, or 0 if the phase has no single participant.
	Database int
	// Attempt counts from 1 in PhaseAttempt, and is 0 otherwise.
	Attempt int
	// Err is the result of the phase. It is nil at the start.
	Err error
}

// Phase is a step of a transaction or of recovery. Later versions may add phases.
type Phase string

// The phases. A request to a database that fails and is retried is reported once for each try.
const (
	// PhaseAttempt is one attempt of Do or Run: begin, the function, and the commit or rollback.
	PhaseAttempt Phase = "attempt"
	// PhaseBegin takes a transaction ID and a connection to each participant.
	PhaseBegin Phase = "begin"
	// PhaseCommit is a call of Tx.Commit, and ends with its result. It contains the next five phases.
	PhaseCommit Phase = "commit"
	// PhaseCommitOnePhase commits a branch that was not prepared.
	PhaseCommitOnePhase Phase = "commit_one_phase"
	// PhasePrepare prepares a branch. Err is set if the database votes to abort or does not respond.
	PhasePrepare Phase = "prepare"
	// PhaseDecide establishes the outcome. In last-resource mode it is a request to the last resource,
	// which commits or reads the decision record. In Paxos Commit mode it is the wait for the servers
	// after the last prepare, and Database is 0.
	PhaseDecide Phase = "decide"
	// PhaseCommitPrepared commits a prepared branch.
	PhaseCommitPrepared Phase = "commit_prepared"
	// PhaseRollback rolls back a branch after two-phase commit has aborted the transaction.
	PhaseRollback Phase = "rollback"
	// PhaseRecover starts when recovery finds an in-doubt branch. It contains the requests that
	// resolve the branch. It ends without an error when the branch is resolved, by this client or by
	// another. It ends with an error if the branch stays in doubt, and a later scan starts it again.
	PhaseRecover Phase = "recover"
)
