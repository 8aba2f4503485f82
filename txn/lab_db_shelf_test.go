package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"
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
