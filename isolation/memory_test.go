package isolation

import (
	"context"
	"errors"
	"maps"
	"runtime"
	"sync"

	"paxoscommit/checker/history"
)

// A memory is an in-memory database that provides exactly one level.
type memory struct {
	level history.Level // 0 lets others read what is not committed.

	mu    sync.Mutex
	state map[int]int64
	dirty map[int]int64 // Uncommitted writes, at level 0.
}

type memoryTxn struct {
	m         *memory
	snapshot  map[int]int64
	read, own map[int]int64
}

func (m *memory) Begin(context.Context) (Txn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return &memoryTxn{m, maps.Clone(m.state), map[int]int64{}, map[int]int64{}}, nil
}

func (x *memoryTxn) Read(_ context.Context, key int) (int64, error) {
	runtime.Gosched() // Others run between two statements.
	x.m.mu.Lock()
	defer x.m.mu.Unlock()
	if v, ok := x.own[key]; ok {
		return v, nil
	}
	v := x.snapshot[key]
	if x.m.level <= history.ReadCommitted {
		v = x.m.state[key]
	}
	if d, ok := x.m.dirty[key]; ok {
		v = d
	}
	x.read[key] = v
	return v, nil
}

func (x *memoryTxn) Write(_ context.Context, key int, value int64) error {
	runtime.Gosched()
	x.m.mu.Lock()
	defer x.m.mu.Unlock()
	x.own[key] = value
	if x.m.level == 0 {
		x.m.dirty[key] = value
	}
	return nil
}

func (x *memoryTxn) Commit(context.Context) error {
	runtime.Gosched()
	x.m.mu.Lock()
	defer x.m.mu.Unlock()
	if x.m.level >= history.SnapshotIsolation {
		for k := range x.own { // The first transaction to commit wins.
			if x.m.state[k] != x.snapshot[k] {
				return ErrRefused
			}
		}
	}
	if x.m.level >= history.Serializable {
		for k, v := range x.read {
			if x.m.state[k] != v {
				return errors.Join(errors.New("changed since it was read"), ErrRefused)
			}
		}
	}
	maps.Copy(x.m.state, x.own)
	return x.clean()
}

func (x *memoryTxn) Rollback(context.Context) error {
	x.m.mu.Lock()
	defer x.m.mu.Unlock()
	return x.clean()
}

func (x *memoryTxn) clean() error {
	for k := range x.own {
		delete(x.m.dirty, k)
	}
	return nil
}

func newMemory(level history.Level) *memory {
	return &memory{level: level, state: map[int]int64{}, dirty: map[int]int64{}}
}
