// Package boltstore is an example of a custom resource manager: a key-value store in a bbolt file
// that commits atomically with SQL databases. docs/transactions/resources.md explains it.
//
// bbolt has no prepared transactions, so the store builds them from ordinary ones. A branch buffers
// its writes in memory. Prepare validates its reads, and stores the writes under the XID.
// CommitPrepared moves them to the data. Each of these steps is one synced bbolt transaction.
//
// Concurrency control is optimistic. A branch votes to abort if a value that it read has changed,
// or if it conflicts with a prepared branch. The prepared branches thus act as locks, and these
// survive a crash.
//
// Only one process can open a bbolt file. So its branches are recovered when that service restarts.
package boltstore

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"paxoscommit/txn"

	bolt "go.etcd.io/bbolt"
)

// The buckets.
const (
	data     = "data"
	prepared = "prepared" // the JSON of a workset, by XID
	metadata = "metadata"
)

// ErrConflict is a vote to abort because of another transaction. A retry may succeed.
var ErrConflict = fmt.Errorf("boltstore: conflict with another transaction: %w", txn.ErrRolledBack)

var errEnded = errors.New("boltstore: the branch has ended")

// Store implements txn.ResourceManager. Keys and values are UTF-8 strings, and a missing key has
// the value "".
type Store struct{ db *bolt.DB }

// Open opens or creates a store.
func Open(path string) (*Store, error) {
	db, err := bolt.Open(path, 0o600, &bolt.Options{Timeout: 10 * time.Second})
	if err != nil {
		return nil, fmt.Errorf("boltstore: open %s: %w", path, err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		for _, name := range []string{data, prepared, metadata} {
			if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &Store{db}, nil
}

// Close closes the file. Close the txn.Client first.
func (s *Store) Close() error { return s.db.Close() }

func bucket(tx *bolt.Tx, name string) *bolt.Bucket { return tx.Bucket([]byte(name)) }

// Get returns the committed value of key.
func (s *Store) Get(key string) (value string, err error) {
	err = s.db.View(func(tx *bolt.Tx) error {
		value = string(bucket(tx, data).Get([]byte(key)))
		return nil
	})
	return value, err
}

// Begin implements txn.ResourceManager.
func (s *Store) Begin(_ context.Context, xid string) (*Branch, error) {
	work := &workset{Reads: map[string]string{}, Writes: map[string]string{}}
	return &Branch{store: s, xid: xid, work: work}, nil
}

// CommitPrepared implements txn.ResourceManager. It applies the writes and deletes the prepared
// branch in one transaction, so a second call finds nothing to apply.
func (s *Store) CommitPrepared(_ context.Context, xid string) error {
	return s.db.Update(func(tx *bolt.Tx) error {
		record := bucket(tx, prepared).Get([]byte(xid))
		if record == nil {
			return nil
		}
		var work workset
		if err := json.Unmarshal(record, &work); err != nil {
			return err
		}
		return errors.Join(work.apply(tx), bucket(tx, prepared).Delete([]byte(xid)))
	})
}

// RollbackPrepared implements txn.ResourceManager.
func (s *Store) RollbackPrepared(_ context.Context, xid string) error {
	return s.db.Update(func(tx *bolt.Tx) error { return bucket(tx, prepared).Delete([]byte(xid)) })
}

// Recover implements txn.ResourceManager.
func (s *Store) Recover(context.Context) (xids []string, err error) {
	err = s.scan(prepared, "", func(xid, _ string) { xids = append(xids, xid) })
	return xids, err
}

// AddMetadata implements txn.ResourceManager.
func (s *Store) AddMetadata(_ context.Context, key, value string) (string, error) {
	err := s.db.Update(func(tx *bolt.Tx) error {
		if stored := bucket(tx, metadata).Get([]byte(key)); stored != nil {
			value = string(stored)
			return nil
		}
		return bucket(tx, metadata).Put([]byte(key), []byte(value))
	})
	return value, err
}

// ListMetadata implements txn.ResourceManager.
func (s *Store) ListMetadata(_ context.Context, prefix string) (map[string]string, error) {
	entries := map[string]string{}
	return entries, s.scan(metadata, prefix, func(key, value string) { entries[key] = value })
}

// DeleteMetadata implements txn.ResourceManager.
func (s *Store) DeleteMetadata(_ context.Context, key string) error {
	return s.db.Update(func(tx *bolt.Tx) error { return bucket(tx, metadata).Delete([]byte(key)) })
}

// scan visits the entries of a bucket that have a prefix. It takes the writer's lock, and writes
// nothing: a read-only transaction could see a commit whose sync has not finished.
func (s *Store) scan(name, prefix string, visit func(key, value string)) error {
	tx, err := s.db.Begin(true)
	if err != nil {
		return err
	}
	c, p := bucket(tx, name).Cursor(), []byte(prefix)
	for k, v := c.Seek(p); k != nil && bytes.HasPrefix(k, p); k, v = c.Next() {
		visit(string(k), string(v))
	}
	return tx.Rollback()
}
