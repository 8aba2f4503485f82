package boltstore

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"unicode/utf8"

	bolt "go.etcd.io/bbolt"
)

// Branch is one transaction's work in a Store. It implements txn.Branch.
type Branch struct {
	store *Store
	xid   string

	mu   sync.Mutex
	work *workset // nil once the branch has ended
}

// Get returns the value of key, with the branch's own writes.
func (b *Branch) Get(key string) (string, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.check(key, ""); err != nil {
		return "", err
	}
	if value, ok := b.work.Writes[key]; ok {
		return value, nil
	}
	if _, ok := b.work.Reads[key]; !ok {
		value, err := b.store.Get(key)
		if err != nil {
			return "", err
		}
		b.work.Reads[key] = value
	}
	return b.work.Reads[key], nil
}

// Put sets key to value.
func (b *Branch) Put(key, value string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if err := b.check(key, value); err != nil {
		return err
	}
	b.work.Writes[key] = value
	return nil
}

// check rejects now what bbolt or JSON would reject or alter later: a prepared branch must be able
// to commit.
func (b *Branch) check(key, value string) error {
	switch {
	case b.work == nil:
		return errEnded
	case key == "" || len(key) > bolt.MaxKeySize || !utf8.ValidString(key):
		return fmt.Errorf("boltstore: key %.40q: want 1 to %d bytes of UTF-8", key, bolt.MaxKeySize)
	case !utf8.ValidString(value):
		return fmt.Errorf("boltstore: value of key %.40q: want UTF-8", key)
	}
	return nil
}

// Prepare implements txn.Branch.
func (b *Branch) Prepare(context.Context) error {
	return b.validateAnd(func(tx *bolt.Tx, work *workset) error {
		record, err := json.Marshal(work)
		if err != nil {
			return err
		}
		return bucket(tx, prepared).Put([]byte(b.xid), record)
	})
}

// CommitOnePhase implements txn.Branch.
func (b *Branch) CommitOnePhase(context.Context) error {
	return b.validateAnd(func(tx *bolt.Tx, work *workset) error { return work.apply(tx) })
}

// Rollback implements txn.Branch.
func (b *Branch) Rollback(context.Context) error {
	b.end()
	return nil
}

func (b *Branch) end() (work *workset) {
	b.mu.Lock()
	defer b.mu.Unlock()
	work, b.work = b.work, nil
	return work
}

// validateAnd ends the branch, and calls store unless the branch has a conflict. Only a conflict is
// a vote to abort: after an I/O error of bbolt the write may be on disk.
func (b *Branch) validateAnd(store func(*bolt.Tx, *workset) error) error {
	work := b.end()
	if work == nil {
		return errEnded
	}
	return b.store.db.Update(func(tx *bolt.Tx) error {
		if err := work.validate(tx); err != nil {
			return err
		}
		return store(tx, work)
	})
}

// workset is what a branch has read and written, by key.
type workset struct{ Reads, Writes map[string]string }

func (w *workset) validate(tx *bolt.Tx) error {
	for key, value := range w.Reads {
		if string(bucket(tx, data).Get([]byte(key))) != value {
			return ErrConflict
		}
	}
	return bucket(tx, prepared).ForEach(func(_, record []byte) error {
		var other workset
		if err := json.Unmarshal(record, &other); err != nil {
			return err
		}
		if w.overwrites(&other) || other.overwrites(w) {
			return ErrConflict
		}
		return nil
	})
}

// overwrites reports whether w writes a key that other reads or writes.
func (w *workset) overwrites(other *workset) bool {
	for key := range w.Writes {
		_, reads := other.Reads[key]
		if _, writes := other.Writes[key]; reads || writes {
			return true
		}
	}
	return false
}

func (w *workset) apply(tx *bolt.Tx) error {
	for key, value := range w.Writes {
		if err := bucket(tx, data).Put([]byte(key), []byte(value)); err != nil {
			return err
		}
	}
	return nil
}
