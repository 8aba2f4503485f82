// Package memstore is a key-value resource manager in memory, for tests. It does not import txn, so
// that the tests of txn can use it.
package memstore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
)

// Store implements txn.ResourceManager[*Branch] and txntest.Store[*Branch]. It takes no locks on
// keys: the last commit wins.
type Store struct {
	mu       sync.Mutex
	data     map[string]string
	prepared map[string]map[string]string // writes by XID
	metadata map[string]string
	open     int
	faults   map[string]error
}

// New returns an empty store.
func New() *Store {
	return &Store{
		data: map[string]string{}, prepared: map[string]map[string]string{},
		metadata: map[string]string{}, faults: map[string]error{},
	}
}

// Copy returns a store with the durable state of s, like a backup.
func (s *Store) Copy() *Store {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := New()
	c.data, c.prepared, c.metadata = maps.Clone(s.data), maps.Clone(s.prepared), maps.Clone(s.metadata)
	return c
}

// Replace gives s the durable state of other, as if the address of s now pointed to other.
func (s *Store) Replace(other *Store) {
	c := other.Copy()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data, s.prepared, s.metadata = c.data, c.prepared, c.metadata
}

// Fail makes a method return err without any effect, until Fail is called for it with a nil error.
// With a name such as "after Prepare" the method takes effect first.
func (s *Store) Fail(method string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults[method] = err
}

// OpenBranches returns the number of branches that have not ended.
func (s *Store) OpenBranches() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.open
}

// call runs the body of a method under the lock, with its faults.
func (s *Store) call(method string, body func()) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.faults[method]; err != nil {
		return err
	}
	body()
	return s.faults["after "+method]
}

// Begin implements txn.ResourceManager.
func (s *Store) Begin(_ context.Context, xid string) (*Branch, error) {
	if err := s.call("Begin", func() { s.open++ }); err != nil {
		return nil, err
	}
	return &Branch{store: s, xid: xid, writes: map[string]string{}}, nil
}

// CommitPrepared implements txn.ResourceManager.
func (s *Store) CommitPrepared(_ context.Context, xid string) error {
	return s.call("CommitPrepared", func() {
		maps.Copy(s.data, s.prepared[xid])
		delete(s.prepared, xid)
	})
}

// RollbackPrepared implements txn.ResourceManager.
func (s *Store) RollbackPrepared(_ context.Context, xid string) error {
	return s.call("RollbackPrepared", func() { delete(s.prepared, xid) })
}

// Recover implements txn.ResourceManager.
func (s *Store) Recover(context.Context) (xids []string, err error) {
	err = s.call("Recover", func() { xids = slices.Sorted(maps.Keys(s.prepared)) })
	return xids, err
}

// AddMetadata implements txn.ResourceManager.
func (s *Store) AddMetadata(_ context.Context, key, value string) (stored string, err error) {
	err = s.call("AddMetadata", func() {
		if stored = s.metadata[key]; stored == "" {
			s.metadata[key], stored = value, value
		}
	})
	return stored, err
}

// ListMetadata implements txn.ResourceManager.
func (s *Store) ListMetadata(_ context.Context, prefix string) (map[string]string, error) {
	entries := map[string]string{}
	return entries, s.call("ListMetadata", func() {
		for key, value := range s.metadata {
			if strings.HasPrefix(key, prefix) {
				entries[key] = value
			}
		}
	})
}

// DeleteMetadata implements txn.ResourceManager.
func (s *Store) DeleteMetadata(_ context.Context, key string) error {
	return s.call("DeleteMetadata", func() { delete(s.metadata, key) })
}

// Write implements txntest.Store.
func (s *Store) Write(_ context.Context, b *Branch, key, value string) error {
	return b.Put(key, value)
}

// Read implements txntest.Store.
func (s *Store) Read(_ context.Context, key string) (value string, err error) {
	err = s.call("Read", func() { value = s.data[key] })
	return value, err
}

// Restart implements txntest.Store. All state of a Store counts as durable.
func (s *Store) Restart(context.Context) error { return nil }

// Branch buffers the writes of one transaction.
type Branch struct {
	store  *Store
	xid    string
	writes map[string]string // nil once the branch has ended; guarded by Store.mu
}

var errEnded = errors.New("memstore: the branch has ended")

// Put sets key to value.
func (b *Branch) Put(key, value string) error {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	if b.writes == nil {
		return errEnded
	}
	b.writes[key] = value
	return nil
}

// end ends the branch, and runs body on its writes. It panics on a second call, which the contract
// of txn.Branch rules out.
func (b *Branch) end(method string, body func(writes map[string]string)) error {
	b.store.mu.Lock()
	writes := b.writes
	b.writes = nil
	b.store.open--
	b.store.mu.Unlock()
	if writes == nil {
		panic("memstore: " + method + " of a branch that has ended")
	}
	return b.store.call(method, func() { body(writes) })
}

// Prepare implements txn.Branch.
func (b *Branch) Prepare(context.Context) error {
	return b.end("Prepare", func(writes map[string]string) { b.store.prepared[b.xid] = writes })
}

// CommitOnePhase implements txn.Branch.
func (b *Branch) CommitOnePhase(context.Context) error {
	return b.end("CommitOnePhase", func(writes map[string]string) { maps.Copy(b.store.data, writes) })
}

// Rollback implements txn.Branch.
func (b *Branch) Rollback(context.Context) error {
	return b.end("Rollback", func(map[string]string) {})
}
