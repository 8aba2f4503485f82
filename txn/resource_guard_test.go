package txn

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/require"
)

// buggyStore is a store that panics in the next call of one method.
type buggyStore struct {
	*memstore.Store
	method atomic.Value
}

func (s *buggyStore) enter(method string) {
	if s.method.CompareAndSwap(method, "") {
		panic(ErrRolledBack)
	}
}

func (s *buggyStore) Begin(ctx context.Context, xid string) (buggyBranch, error) {
	s.enter("Begin")
	b, err := s.Store.Begin(ctx, xid)
	return buggyBranch{b, s}, err
}

func (s *buggyStore) CommitPrepared(ctx context.Context, xid string) error {
	s.enter("CommitPrepared")
	return s.Store.CommitPrepared(ctx, xid)
}

func (s *buggyStore) Recover(ctx context.Context) ([]string, error) {
	s.enter("Recover")
	return s.Store.Recover(ctx)
}

type buggyBranch struct {
	*memstore.Branch
	store *buggyStore
}

func (b buggyBranch) Prepare(ctx context.Context) error {
	defer b.store.enter("Prepare")
	return b.Branch.Prepare(ctx)
}

func TestPanicInResourceIsAnError(t *testing.T) {
	for method, commits := range map[string]bool{
		"Begin": false, "Prepare": false, "CommitPrepared": true, "Recover": true,
	} {
		runScriptLab(t, withDatabases(1, 3), func(t *testing.T, l *scriptLab) {
			store := &buggyStore{Store: memstore.New()}
			l.all = append(l.all, NewResource(2, store))
			l.open()
			store.method.Store(method)
			err := l.client.Do(limited(t), l.all, func(*Tx) error { return nil })
			if commits {
				require.NoError(t, err, method)
			} else {
				require.ErrorContains(t, err, "resource_guard_test.go:", method)
			}
			l.sleep(time.Second)
			require.Empty(t, store.method.Load(), "it has panicked")
			require.Empty(t, xidsIn(t, store.Store), method)
			require.Zero(t, l.db(1).activeBranches()+l.db(3).activeBranches(), method)
		})
	}
}
