package txn

import (
	"maps"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestRestoreUnderLoad: the backup has many prepared branches. Some have committed since, and
// others aborted. Thousands of other transactions have completed, and all servers have restarted.
// Branches whose outcome is retained end as before. The rest stay prepared, and the log names each.
func TestRestoreUnderLoad(t *testing.T) {
	t.Parallel()
	later := 50_000
	if testing.Short() {
		later = 1000
	}
	for _, c := range []struct {
		name        string
		later, keep int
	}{{"which the servers remember", later, 0}, {"older than what they remember", 1000, 100}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			restoreUnderLoad(t, c.later, c.keep)
		})
	}
}

func restoreUnderLoad(t *testing.T, later, keep int) {
	const many = 40
	a, b := newShelf(1), newShelf(2)
	cluster := newCluster(t)
	if keep > 0 {
		cluster.keep = keep
		cluster.restart()
	}
	prepared, saved := make(chan bool, 2*many), make(chan struct{})
	client := cluster.open(func(c *Config) {
		longTimeouts(c)
		c.stage = func(name string) {
			if name == "prepared" {
				select {
				case <-saved:
				case prepared <- true:
					<-saved
				}
			}
		}
	}, a, b)
	var group sync.WaitGroup
	commit := func() error {
		tx, err := client.Begin(limited(t), a, b)
		if err == nil {
			err = tx.Commit(limited(t))
		}
		return err
	}
	var committed atomic.Int32
	for i := range 2 {
		b.refuses.Store(i == 1)
		for range many / 2 {
			group.Go(func() {
				if err := commit(); err == nil {
					committed.Add(1)
				} else {
					require.ErrorIs(t, err, ErrAborted)
				}
			})
		}
		for range many {
			wait(t, "what is to be prepared", prepared)
		}
	}
	b.refuses.Store(false)
	a.mu.Lock()
	backup := maps.Clone(a.held)
	a.mu.Unlock()
	require.Len(t, backup, many)
	close(saved)
	group.Wait()
	require.EqualValues(t, many/2, committed.Load())

	var count atomic.Int32
	stop := make(chan struct{})
	for range 16 {
		group.Go(func() {
			for {
				select {
				case <-stop:
					return
				default:
				}
				if err := commit(); err != nil { // all servers are down for a moment
					require.ErrorIs(t, err, ErrAborted)
					time.Sleep(10 * time.Millisecond)
				} else if int(count.Add(1)) > later && testing.Short() { // recovery waits for timers
					time.Sleep(50 * time.Millisecond)
				}
			}
		})
	}
	defer group.Wait()
	defer close(stop)
	for next := 1000; next <= later; next += 1000 { // a busy machine is slow, but makes progress
		reached := func() bool { return int(count.Load()) >= next }
		require.Eventually(t, reached, waitTimeout, time.Millisecond)
	}
	cluster.restart()
	a.restore(backup)
	var log logs
	cluster.open(log.use, a, b)
	require.Eventually(t, func() bool {
		n, _ := a.left(backup)
		return n == 0 || keep > 0 && log.count("no server knows its outcome") >= many
	}, time.Minute, 10*time.Millisecond)
	n, wrong := a.left(backup)
	require.Empty(t, wrong, "half of each is lost")
	if keep > 0 {
		require.Equal(t, many, n)
	}
}
