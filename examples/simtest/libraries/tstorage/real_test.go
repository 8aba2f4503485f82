package tstorage

import (
	"errors"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"paxoscommit/examples/simtest/libraries/storage"
)

func TestMain(m *testing.M) {
	storage.Main(m, map[string]storage.Job{"write": write, "recover": recoverLog, "expire": expire})
}

func write(dir string, allowKill func()) error {
	s, err := opener(time.Hour)(dir)
	if err != nil {
		return err
	}
	if err := s.Put("x", []byte("1")); err != nil {
		return err
	}
	allowKill()
	return nil
}

func recoverLog(dir string, allowKill func()) error {
	if _, err := opener(time.Hour)(dir); err != nil {
		return err
	}
	allowKill()
	return nil
}

// expire writes a partition and removes it, forever.
func expire(dir string, allowKill func()) error {
	allowKill()
	for {
		s, err := opener(time.Nanosecond)(dir)
		if err != nil {
			return err
		}
		if err := errors.Join(s.Put("x", []byte("1")), s.Close()); err != nil {
			return err
		}
	}
}

// waitForFlush waits for the goroutine that the recovery of a log starts. Close does not, and can
// fail if both flush the same partition.
func waitForFlush(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		var stacks strings.Builder
		err := pprof.Lookup("goroutine").WriteTo(&stacks, 2)
		return err == nil && !strings.Contains(stacks.String(), "ensureActiveHead")
	}, time.Minute, time.Millisecond)
}

// Both kills hit an idle process, so the result does not depend on their timing.
func TestLostLogWithoutSimtest(t *testing.T) {
	storage.Trials(t)
	for jobs, want := range map[string]string{"write": "1", "write recover": ""} {
		dir := t.TempDir()
		for job := range strings.FieldsSeq(jobs) {
			storage.Kill(t, job, dir)
		}
		s, err := opener(time.Hour)(dir)
		require.NoError(t, err)
		waitForFlush(t)
		value, err := s.Get("x")
		require.NoError(t, errors.Join(err, s.Close()))
		require.Equal(t, want, string(value), "after the jobs: %s", jobs)
	}
}

// Only a file system that lists data before meta.json can have the second error, so the test counts
// it, and does not require it.
func TestBrokenPartitionWithoutSimtest(t *testing.T) {
	trials, failures := storage.Trials(t), map[string]int{}
	for range trials {
		dir := t.TempDir()
		storage.Kill(t, "expire", dir)
		s, err := opener(time.Hour)(dir)
		if err != nil {
			for _, text := range []string{emptyMeta, missingData} {
				if strings.Contains(err.Error(), text) {
					failures[text]++
				}
			}
			s, err = opener(time.Hour, hasEmptyMeta, lacksData)(dir)
		}
		require.NoError(t, err, "with the workarounds")
		waitForFlush(t)
		require.NoError(t, s.Close())
	}
	t.Logf("of %d kills, %d left an empty meta.json, and %d a partition without data", trials,
		failures[emptyMeta], failures[missingData])
	require.Positive(t, failures[emptyMeta])
}
