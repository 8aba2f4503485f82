package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// shelf is a quick database that can be restored from a backup.
type shelf struct {
	*quick
	refuses atomic.Bool // it votes to abort

	mu    sync.Mutex
	held  map[string]bool // prepared branches
	ended map[string]bool // resolved branches: whether they committed
	wrong []string        // branches that were resolved both ways
	seen  rm.Sightings
	rows  catalog.Catalog
}

func (s *shelf) manager() rm.Manager { return s }

func newShelf(n int) *shelf {
	return &shelf{quick: &quick{n: n}, held: map[string]bool{}, ended: map[string]bool{}}
}

func (s *shelf) Register(_ context.Context, _ string, change func(*catalog.Catalog) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return change(&s.rows)
}

func (s *shelf) Begin(_ context.Context, name string) (rm.Branch, error) {
	return &shelfBranch{quickBranch{db: s.quick}, s, name}, nil
}

func (s *shelf) Resolve(_ context.Context, name string, commit bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if before, ok := s.ended[name]; ok && before != commit {
		s.wrong = append(s.wrong, name)
	}
	if s.held[name] {
		s.ended[name] = commit
	}
	delete(s.held, name)
	return nil
}

func (s *shelf) Recover(
	_ context.Context, age time.Duration, prefixes ...string,
) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen.Update(slices.Collect(maps.Keys(s.held)), age, prefixes), nil
}

// restore makes the branches of a backup prepared again. Other transactions do not matter.
func (s *shelf) restore(backup map[string]bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.Copy(s.held, backup)
}

// left returns how many branches of a backup are still prepared, and those that were resolved
// wrongly.
func (s *shelf) left(backup map[string]bool) (n int, wrong []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for name := range backup {
		if s.held[name] {
			n++
		}
	}
	return n, s.wrong
}

type shelfBranch struct {
	quickBranch
	shelf *shelf
	name  string
}

func (b *shelfBranch) Prepare(context.Context) error {
	if b.shelf.refuses.Load() {
		return rm.RolledBack(errors.New("no"))
	}
	b.shelf.mu.Lock()
	defer b.shelf.mu.Unlock()
	b.shelf.held[b.name] = true
	return nil
}

func (b *shelfBranch) Resolve(ctx context.Context, commit bool) error {
	return b.shelf.Resolve(ctx, b.name, commit)
}

func (b *shelfBranch) Rollback(context.Context) error { return nil }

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
				} else {
					count.Add(1)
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
