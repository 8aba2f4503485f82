package txn

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// Run is like Do, but also passes the transaction to f in a context. If ctx already carries a
// transaction, Run joins it: it only calls f, and the outermost Run commits and retries. So a
// repository method that uses Run works both alone and as part of a larger transaction.
//
// A nested Run may name only databases of the outer transaction, and only with no isolation level
// or the same one. If it fails or panics, the whole transaction aborts, even if the caller ignores
// the error: there is no savepoint. It must return before the outermost function does, and fails if
// the transaction has ended or belongs to another client.
//
// Do and Begin ignore the transaction in a context, and start an independent one.
func (c *Client) Run(
	ctx context.Context, databases []Database, f func(ctx context.Context, tx *Tx) error,
) error {
	if s, ok := ctx.Value(scopeKey{}).(*scope); ok {
		return s.join(ctx, c, databases, f)
	}
	return c.retry(ctx, databases, func(ctx context.Context, tx *Tx) (context.Context, error) {
		s := &scope{tx: tx, databases: databases}
		ctx = context.WithValue(ctx, scopeKey{}, s) // also for Commit, and so for Finally
		defer s.close()
		return ctx, f(ctx, tx)
	})
}

// FromContext returns the transaction that Run has put into ctx. It does so even after the
// transaction has ended, so that a late statement fails instead of committing on its own.
func FromContext(ctx context.Context) (tx *Tx, ok bool) {
	if s, ok := ctx.Value(scopeKey{}).(*scope); ok {
		return s.tx, true
	}
	return nil, false
}

type scopeKey struct{}

// scope is one attempt of an outermost Run.
//
// Invariant: the transaction commits only if every nested Run has returned nil. Otherwise it could
// commit half of a nested function's work (mutants nested-error-ignored and nested-run-outlives).
type scope struct {
	tx        *Tx
	databases []Database

	mu     sync.Mutex
	nested int  // calls that are running
	closed bool // the outermost function has returned
}

var (
	errScopeClosed    = errors.New("txn: the transaction in the context has ended")
	errNestedPanicked = errors.New("its function did not return")
	errNestedOutlives = errors.New("a nested Run was still running when the outermost function " +
		"returned: wait for its goroutine")
)

func (s *scope) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed = true; s.nested > 0 {
		s.tx.final.forbid(errNestedOutlives)
	}
}

func (s *scope) enter() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed && !s.tx.final.isRunning() {
		return false
	}
	s.nested++
	return true
}

func (s *scope) leave(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.nested--; err != nil {
		s.tx.final.forbid(fmt.Errorf("a nested Run failed: %w", err))
	}
}

func (s *scope) join(
	ctx context.Context, c *Client, databases []Database, f func(context.Context, *Tx) error,
) (err error) {
	if !s.enter() {
		return errScopeClosed
	}
	err = errNestedPanicked
	defer func() { s.leave(err) }()
	if mismatch := s.check(c, databases); mismatch != nil {
		return mismatch
	}
	return f(ctx, s.tx)
}

// check returns an error unless the transaction provides what a nested Run asks for.
func (s *scope) check(c *Client, databases []Database) error {
	if c != s.tx.client {
		return errors.New("txn: the transaction in the context belongs to another client: " +
			"use one client, or Do for an independent transaction")
	}
	for _, db := range databases {
		var outer Database
		for _, candidate := range s.databases {
			if candidate.manager() == db.manager() {
				outer = candidate
			}
		}
		switch {
		case outer == nil:
			return fmt.Errorf("txn: database %d is not part of the transaction in the context: "+
				"name it in the outermost Run", db.manager().Number())
		case isIsolated(db) && db != outer:
			return fmt.Errorf("txn: database %d lacks the requested isolation level in the "+
				"transaction in the context: set it in the outermost Run", db.manager().Number())
		}
	}
	return nil
}
