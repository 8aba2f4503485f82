package txn

import (
	"context"
	"database/sql"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
)

// scriptBranch is a branch in a scriptDB. It implements all optional interfaces of package rm, and
// reports what a test has stored in its fields.
//
// Its requests have short names, for scriptLab.rounds: start, ask (whether it has written),
// prepare, decide, commit, rollback, "commit prepared" and "rollback prepared".
type scriptBranch struct {
	db  *scriptDB
	xid string

	// Set by the client.
	level      sql.IsolationLevel
	lockLimits []time.Duration
	isAlone    bool

	// Set by the test.
	activity                                     rm.Activity
	wrote, commitsFirst                          bool
	isExposed, hasRejectedCall, endedByStatement bool
	sealErr, lockErr, failure                    error
}

// branchOf returns a branch without counting as a use of it.
func branchOf(tx *Tx, n int) *scriptBranch { return tx.branches[n].Branch.(*scriptBranch) }

func (d *scriptDB) Begin(ctx context.Context, xid string) (rm.Branch, error) {
	return d.BeginAt(ctx, xid, sql.LevelDefault)
}

// BeginAt is the request "Begin".
func (d *scriptDB) BeginAt(
	ctx context.Context, xid string, level sql.IsolationLevel,
) (rm.Branch, error) {
	if err := d.serve(ctx, "Begin", nil); err != nil {
		return nil, err
	}
	b := &scriptBranch{db: d, xid: xid, level: level, activity: rm.Written}
	d.lab.locked(func() { d.active[b] = true })
	return b, nil
}

func (b *scriptBranch) Start(ctx context.Context, isAlone bool, _ time.Duration) error {
	b.isAlone = isAlone
	return b.db.send(ctx, "start", nil)
}

func (b *scriptBranch) Wrote(ctx context.Context) bool {
	return b.db.send(ctx, "ask", nil) != nil || b.wrote
}

// end sends a request after which the branch is not active, even if it fails.
func (b *scriptBranch) end(ctx context.Context, request string, effect func() error) error {
	defer b.deactivate()
	return b.db.send(ctx, request, effect)
}

func (b *scriptBranch) deactivate() { b.db.lab.locked(func() { delete(b.db.active, b) }) }

func (b *scriptBranch) Release() {
	b.db.lab.record(b.db, "Release")
	b.deactivate()
}

func (b *scriptBranch) CommitOnePhase(ctx context.Context) error {
	return b.end(ctx, "commit", nil)
}

func (b *scriptBranch) Rollback(ctx context.Context) error { return b.end(ctx, "rollback", nil) }

func (b *scriptBranch) Prepare(ctx context.Context) error {
	return b.end(ctx, "prepare", func() error {
		b.db.preparedAt[b.xid] = time.Now()
		return nil
	})
}

func (b *scriptBranch) Resolve(ctx context.Context, commit bool) error {
	return b.end(ctx, resolveVerb(commit)+" prepared", b.db.resolver(b.xid, commit))
}

func (b *scriptBranch) CommitWithDecision(ctx context.Context, tx core.TxID) error {
	return b.end(ctx, "decide", func() error {
		if err := b.db.insert(tx, core.Committed); err != nil {
			return rm.RolledBack(err)
		}
		if b.db.decisions[tx] != core.Committed {
			return rm.RolledBack(rm.ErrFenced)
		}
		return nil
	})
}

func (b *scriptBranch) LimitLockWaits(d time.Duration) { b.lockLimits = append(b.lockLimits, d) }

func (b *scriptBranch) Seal(context.Context) error                    { return b.sealErr }
func (b *scriptBranch) Activity() rm.Activity                         { return b.activity }
func (b *scriptBranch) CommitsFirst() bool                            { return b.commitsFirst }
func (b *scriptBranch) LockTimeoutError(context.Context, error) error { return b.lockErr }
func (b *scriptBranch) IsExposed() bool                               { return b.isExposed }
func (b *scriptBranch) HasRejectedCall() bool                         { return b.hasRejectedCall }

func (b *scriptBranch) EndedByStatement(context.Context) bool { return b.endedByStatement }
func (b *scriptBranch) HasFailed(context.Context) bool        { return b.failure != nil }
func (b *scriptBranch) Failure(context.Context) error         { return b.failure }

// useBranches sets what the application has done in databases 1, 2 and so on, one letter each.
//
//	r  it has read
//	s  it has read at the serializable level
//	m  it has written, but only the database knows that
//	w  it has written
//	x  it has written, and has taken the connection itself
//	-  nothing
func useBranches(tx *Tx, letters string) {
	for i, letter := range letters {
		b := branchOf(tx, i+1)
		b.wrote, b.commitsFirst, b.isExposed = letter == 'm', letter == 's', letter == 'x'
		switch letter {
		case '-':
			b.activity = rm.Unused
		case 'r', 's', 'm':
			b.activity = rm.MaybeWritten
		}
	}
}
