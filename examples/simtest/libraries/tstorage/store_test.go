// Package tstorage finds three bugs in the crash recovery of nakabonne/tstorage v0.3.6:
//
//   - Recovery removes the write-ahead log while its points are only in memory, so a second crash
//     loses them.
//   - A crash between the creation and the write of a partition's meta.json leaves that file empty,
//     and the store never opens again.
//   - So does a crash inside the os.RemoveAll of an expired partition, if meta.json remains without
//     the file data.
package tstorage

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/nakabonne/tstorage"

	"paxoscommit/examples/simtest/libraries/storage"
)

// The errors of a store that no longer opens.
const (
	emptyMeta   = "failed to decode metadata: EOF"
	missingData = "failed to read data file"
)

// store has a series for each key, whose value is its last point.
type store struct{ tstorage.Storage }

// opener returns a function that opens a store whose log has no buffer. It first removes the
// meta.json of each partition that a workaround rejects, so that the library ignores the partition.
func opener(
	retention time.Duration, workarounds ...func(partition string) bool,
) func(dir string) (storage.Store, error) {
	return func(dir string) (storage.Store, error) {
		files, _ := filepath.Glob(filepath.Join(dir, "p-*", "meta.json")) // the pattern is valid
		for _, name := range files {
			for _, rejects := range workarounds {
				if rejects(filepath.Dir(name)) {
					_ = os.Remove(name) // if it remains, NewStorage fails
				}
			}
		}
		s, err := tstorage.NewStorage(tstorage.WithDataPath(dir), tstorage.WithWALBufferedSize(0),
			tstorage.WithRetention(retention))
		return store{s}, err
	}
}

func hasEmptyMeta(partition string) bool {
	info, err := os.Stat(filepath.Join(partition, "meta.json"))
	return err == nil && info.Size() == 0
}

func lacksData(partition string) bool {
	_, err := os.Stat(filepath.Join(partition, "data"))
	return err != nil
}

func (s store) Put(key string, value []byte) error {
	n, err := strconv.Atoi(string(value))
	if err != nil {
		return err
	}
	point := tstorage.DataPoint{Timestamp: time.Now().UnixNano(), Value: float64(n)}
	return s.InsertRows([]tstorage.Row{{Metric: key, DataPoint: point}})
}

func (s store) Get(key string) ([]byte, error) {
	points, err := s.Select(key, nil, 1, math.MaxInt64)
	if errors.Is(err, tstorage.ErrNoDataPoints) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return []byte(strconv.Itoa(int(points[len(points)-1].Value))), nil
}
