package txntest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"testing"

	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/require"
)

func TestCorrectStoreConforms(t *testing.T) {
	CheckResourceManager(t, func(*testing.T) Store[*memstore.Branch] { return memstore.New() })
	require.Len(t, xid(1), 64)
}

// Each bug must break the rule that is there for it, and each rule must catch a bug.
func TestBrokenStoresAreRejected(t *testing.T) {
	caughtBy := map[string]string{
		"one-phase commit is volatile":     "CommitOnePhaseIsDurable",
		"rollback commits":                 "RollbackDiscardsBranch",
		"commits are deduplicated by XID":  "UnpreparedXIDIsReusable",
		"writes apply at once":             "UnpreparedBranchVanishes",
		"branch ends with context":         "BranchOutlivesContextOfBegin",
		"late write is ignored":            "EndedBranchRejectsWrites",
		"prepare commits":                  "PreparedBranchSurvivesRestart",
		"prepare is volatile":              "PreparedBranchSurvivesRestart",
		"commit is volatile":               "PreparedBranchSurvivesRestart",
		"rival evicts prepared branch":     "PreparedBranchCanAlwaysCommit",
		"rollback of prepared is volatile": "RollbackPreparedIsDurable",
		"unknown XID is an error":          "ResolutionIsIdempotent",
		"commit applies twice":             "ResolutionIsIdempotent",
		"recover returns one page":         "RecoverListsEveryBranch",
		"XID is truncated":                 "RecoverListsEveryBranch",
		"metadata is volatile":             "MetadataIsDurable",
		"prefix is ignored":                "MetadataIsDurable",
		"metadata is overwritten":          "AddMetadataKeepsFirstValue",
	}
	for _, r := range rules[*brokenBranch]() {
		require.Contains(t, slices.Collect(maps.Values(caughtBy)), r.name, "no bug tests this rule")
		require.Empty(t, failure(t, r, ""), "%s fails without a bug", r.name)
		for bug, name := range caughtBy {
			if name == r.name {
				require.NotEmpty(t, failure(t, r, bug), "%s misses the bug %q", name, bug)
			}
		}
	}
}

// failure returns the message with which a rule rejects a store with this bug, or "".
func failure(t *testing.T, r rule[*brokenBranch], bug string) string {
	var rec recorder
	var done sync.WaitGroup
	store := &broken{Store: memstore.New(), bug: bug, written: map[string][2]string{}}
	done.Go(func() { r.check(&suite[*brokenBranch]{t: &rec, ctx: t.Context(), store: store}) })
	done.Wait()
	return rec.message
}

type recorder struct{ message string }

func (*recorder) Helper() {}

func (r *recorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// broken is a memstore with one bug.
type broken struct {
	*memstore.Store
	bug     string
	durable *memstore.Store      // the state before the first volatile change
	written map[string][2]string // key and value by XID
	lastXID string               // of the latest one-phase commit
}

func (s *broken) volatileIf(bug string) {
	if s.bug == bug && s.durable == nil {
		s.durable = s.Copy()
	}
}

func (s *broken) Restart(context.Context) error {
	if s.durable != nil {
		s.Replace(s.durable)
	}
	return nil
}

func (s *broken) Begin(ctx context.Context, xid string) (*brokenBranch, error) {
	if s.bug == "XID is truncated" {
		xid = xid[:60]
	}
	b, err := s.Store.Begin(ctx, xid)
	return &brokenBranch{b, s, ctx, xid}, err
}

func (s *broken) apply(ctx context.Context, key, value string) error {
	b, err := s.Store.Begin(ctx, "")
	return errors.Join(err, b.Put(key, value), b.CommitOnePhase(ctx))
}

func (s *broken) Write(ctx context.Context, b *brokenBranch, key, value string) error {
	err := b.Put(key, value)
	switch s.written[b.xid] = [2]string{key, value}; s.bug {
	case "writes apply at once":
		return s.apply(ctx, key, value)
	case "branch ends with context":
		return b.begun.Err()
	case "late write is ignored":
		return nil
	case "rival evicts prepared branch":
		return s.Store.RollbackPrepared(ctx, xid(1))
	}
	return err
}

func (s *broken) CommitPrepared(ctx context.Context, xid string) error {
	s.volatileIf("commit is volatile")
	xids, _ := s.Store.Recover(ctx)
	if w, ok := s.written[xid]; ok && s.bug == "commit applies twice" {
		_ = s.apply(ctx, w[0], w[1])
	}
	if s.bug == "unknown XID is an error" && !slices.Contains(xids, xid) {
		return errors.New("no such branch")
	}
	return s.Store.CommitPrepared(ctx, xid)
}

func (s *broken) RollbackPrepared(ctx context.Context, xid string) error {
	s.volatileIf("rollback of prepared is volatile")
	return s.Store.RollbackPrepared(ctx, xid)
}

func (s *broken) Recover(ctx context.Context) ([]string, error) {
	xids, err := s.Store.Recover(ctx)
	if s.bug == "recover returns one page" {
		xids = xids[:min(len(xids), 32)]
	}
	return xids, err
}

func (s *broken) AddMetadata(ctx context.Context, key, value string) (string, error) {
	s.volatileIf("metadata is volatile")
	stored, err := s.Store.AddMetadata(ctx, key, value)
	if s.bug == "metadata is overwritten" {
		stored = value
	}
	return stored, err
}

func (s *broken) ListMetadata(ctx context.Context, prefix string) (map[string]string, error) {
	if s.bug == "prefix is ignored" {
		prefix = ""
	}
	return s.Store.ListMetadata(ctx, prefix)
}

type brokenBranch struct {
	*memstore.Branch
	store *broken
	begun context.Context
	xid   string
}

func (b *brokenBranch) Prepare(ctx context.Context) error {
	b.store.volatileIf("prepare is volatile")
	if b.store.bug == "prepare commits" {
		return b.Branch.CommitOnePhase(ctx)
	}
	return b.Branch.Prepare(ctx)
}

func (b *brokenBranch) CommitOnePhase(ctx context.Context) error {
	b.store.volatileIf("one-phase commit is volatile")
	if b.store.bug == "commits are deduplicated by XID" && b.store.lastXID == b.xid {
		return b.Branch.Rollback(ctx)
	}
	b.store.lastXID = b.xid
	return b.Branch.CommitOnePhase(ctx)
}

func (b *brokenBranch) Rollback(ctx context.Context) error {
	if b.store.bug == "rollback commits" {
		return b.Branch.CommitOnePhase(ctx)
	}
	return b.Branch.Rollback(ctx)
}
