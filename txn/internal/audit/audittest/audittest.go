// Package audittest implements audit.Session in memory, for the tests of the audit and for the
// simulated databases. They supply a Conn, and with it the timing and the faults.
package audittest

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sort"
	"strings"

	"paxoscommit/txn/internal/audit"
)

// Tables holds the committed rows. It is copy-on-write, so a copy of the struct is a backup.
type Tables struct {
	Receipts  []audit.Receipt // ordered by position
	Cursors   map[audit.Cursor]audit.Position
	Lost      []audit.Loss
	Repaired  []string // transactions
	Anchor    audit.Anchor
	AnchorErr error // of audit.Reader.Anchor
	AreAbsent bool
}

// Insert adds receipts.
func (t *Tables) Insert(receipts ...audit.Receipt) {
	for _, r := range receipts {
		i := sort.Search(len(t.Receipts), func(i int) bool { return r.Before(t.Receipts[i].Position) })
		t.Receipts = slices.Insert(slices.Clip(t.Receipts), i, r)
	}
}

// Peek returns the result of audit.Store.PeekReceipts.
func (t *Tables) Peek(tx string) (committed, lost []audit.Group) {
	for _, r := range filter(t.Receipts, func(r audit.Receipt) bool { return r.Tx == tx }) {
		committed = append(committed, r.Group)
	}
	for _, l := range filter(t.Lost, func(l audit.Loss) bool { return l.Tx == tx }) {
		lost = append(lost, l.Group)
	}
	return committed, lost
}

func (t *Tables) unrepaired(cluster string) []audit.Loss {
	return filter(t.Lost, func(l audit.Loss) bool {
		return inCluster(l.Group, cluster) && !slices.Contains(t.Repaired, l.Tx)
	})
}

// Snapshot is what one statement sees.
type Snapshot struct {
	Tables
	Now         int64
	Prepared    []string
	Uncommitted []audit.Receipt // of open and prepared branches
	Dirty       []audit.Receipt // those of them that DirtyPage sees
}

// Conn is a connection to a database. Each call is one request.
type Conn interface {
	// Read gets the name of the method of audit.Session.
	Read(ctx context.Context, method string) (Snapshot, error)
	// Begin takes the audit's lock, or returns audit.ErrBusy. Commit and Rollback release it.
	Begin(ctx context.Context) error
	Commit(ctx context.Context, change func(*Tables)) error
	Rollback(ctx context.Context)
	Close()
}

// ErrLockTimeout is the error of a probe that meets an uncommitted receipt.
var ErrLockTimeout = errors.New("lock wait timeout")

// NewSession returns a session that panics on misuse. An update does not see its own writes.
func NewSession(c Conn) audit.Session { return &session{Conn: c} }

type session struct {
	Conn
	inUpdate bool
	changes  []func(*Tables)
}

func filter[T any](all []T, keep func(T) bool) (kept []T) {
	for _, item := range all {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

func inCluster(g audit.Group, name string) bool { return strings.HasPrefix(string(g), name+" ") }

func byKey(g audit.Group, ids ...string) func(audit.Receipt) bool {
	if len(ids) == 0 {
		panic("audittest: an empty list is a syntax error in SQL")
	}
	return func(r audit.Receipt) bool { return r.Group == g && slices.Contains(ids, r.Tx) }
}

func (s *session) EnsureTables(ctx context.Context) error {
	if v, err := s.Read(ctx, "EnsureTables"); err != nil || !v.AreAbsent {
		return err
	}
	return s.Commit(ctx, func(t *Tables) { t.AreAbsent = false })
}

func (s *session) Update(ctx context.Context, f func() error) error {
	if err := s.Begin(ctx); err != nil {
		return err
	}
	s.inUpdate = true
	err := f()
	changes := s.changes
	s.inUpdate, s.changes = false, nil
	if err != nil {
		s.Rollback(ctx)
		return err
	}
	return s.Commit(ctx, func(t *Tables) {
		for _, change := range changes {
			change(t)
		}
	})
}

func (s *session) Now(ctx context.Context) (int64, error) {
	v, err := s.Read(ctx, "Now")
	return v.Now, err
}

func (s *session) Prepared(ctx context.Context) ([]string, error) {
	v, err := s.Read(ctx, "Prepared")
	return v.Prepared, err
}

func (s *session) Newest(ctx context.Context, cluster string) (map[audit.Group]int64, error) {
	v, err := s.Read(ctx, "Newest")
	if v.AreAbsent {
		return nil, audit.ErrNoTables
	}
	newest := map[audit.Group]int64{}
	for _, r := range v.Receipts {
		if inCluster(r.Group, cluster) {
			newest[r.Group] = r.At
		}
	}
	return newest, err
}

func (s *session) Page(
	ctx context.Context, g audit.Group, after audit.Position, before int64, limit int,
) ([]audit.Receipt, error) {
	v, err := s.Read(ctx, "Page")
	return v.page(g, after, before, limit), err
}

func (s *session) DirtyPage(
	ctx context.Context, g audit.Group, after audit.Position, before int64, limit int,
) ([]audit.Receipt, error) {
	v, err := s.Read(ctx, "DirtyPage")
	v.Insert(v.Dirty...)
	return v.page(g, after, before, limit), err
}

func (t *Tables) page(g audit.Group, after audit.Position, before int64, n int) []audit.Receipt {
	page := filter(t.Receipts, func(r audit.Receipt) bool {
		return after.Before(r.Position) && r.At < before && r.Group == g
	})
	return page[:min(n, len(page))]
}

func (s *session) Find(ctx context.Context, g audit.Group, ids []string) ([]audit.Receipt, error) {
	v, err := s.Read(ctx, "Find")
	return filter(v.Receipts, byKey(g, ids...)), err
}

type cursors = map[audit.Cursor]audit.Position

func (t *Tables) cursorsOf(keep func(audit.Group) bool) cursors {
	kept := cursors{}
	for c, p := range t.Cursors {
		if keep(c.Group) {
			kept[c] = p
		}
	}
	return kept
}

func (s *session) AllCursors(ctx context.Context, cluster string) (cursors, error) {
	v, err := s.Read(ctx, "AllCursors")
	return v.cursorsOf(func(g audit.Group) bool { return inCluster(g, cluster) }), err
}

func (s *session) Cursors(ctx context.Context, g audit.Group) (cursors, error) {
	v, err := s.Read(ctx, "Cursors")
	return v.cursorsOf(func(other audit.Group) bool { return other == g }), err
}

func (s *session) Listed(ctx context.Context, g audit.Group, ids []string) ([]string, error) {
	v, err := s.Read(ctx, "Listed")
	isWanted, listed := byKey(g, ids...), []string{}
	for _, l := range v.Lost {
		if isWanted(l.Receipt) {
			listed = append(listed, l.Tx)
		}
	}
	return listed, err
}

// Losses returns the rows of the table lost, with Repaired applied.
func (t *Tables) Losses() []audit.Loss {
	rows := slices.Clone(t.Lost)
	for i, l := range rows {
		rows[i].IsRepaired = l.IsRepaired || slices.Contains(t.Repaired, l.Tx)
	}
	return rows
}

func (s *session) FindLosses(
	ctx context.Context, g audit.Group, ids []string,
) ([]audit.Loss, error) {
	v, err := s.Read(ctx, "FindLosses")
	isListed, isWithdrawn := byKey(g, ids...), byKey(g.Withdrawn(), ids...)
	return filter(v.Losses(), func(l audit.Loss) bool {
		return isListed(l.Receipt) || isWithdrawn(l.Receipt)
	}), err
}

func (s *session) PageLosses(
	ctx context.Context, g audit.Group, from, before int64, after string, limit int,
) ([]audit.Loss, error) {
	v, err := s.Read(ctx, "PageLosses")
	page := filter(v.Losses(), func(l audit.Loss) bool {
		return l.Group == g && l.At >= from && l.At < before && l.Tx > after
	})
	slices.SortFunc(page, func(a, b audit.Loss) int { return strings.Compare(a.Tx, b.Tx) })
	return page[:min(limit, len(page))], err
}

func (s *session) LossGroups(ctx context.Context) (groups []audit.Group, err error) {
	v, err := s.Read(ctx, "LossGroups")
	for _, l := range v.Lost {
		groups = append(groups, l.Group)
	}
	return groups, err
}

func (s *session) Anchor(ctx context.Context) (audit.Anchor, error) {
	v, err := s.Read(ctx, "Anchor")
	if v.AreAbsent {
		return audit.Anchor{}, audit.ErrNoTables
	}
	return v.Anchor, cmp.Or(err, v.AnchorErr)
}

func (s *session) AddAnchor(ctx context.Context) error {
	now, err := s.Now(ctx)
	if err != nil {
		return err
	}
	return s.write(ctx, "AddAnchor", func(t *Tables) {
		if errors.Is(t.AnchorErr, audit.ErrNoAnchor) {
			t.Anchor.At, t.AnchorErr = now, nil
		}
	})
}

func (s *session) Unrepaired(ctx context.Context, cluster string) (int, error) {
	v, err := s.Read(ctx, "Unrepaired")
	return len(v.unrepaired(cluster)), err
}

func (s *session) Reappeared(
	ctx context.Context, cluster string, limit int,
) (map[audit.Group][]string, error) {
	v, err := s.Read(ctx, "Reappeared")
	found := map[audit.Group][]string{}
	for _, l := range v.unrepaired(cluster) {
		if limit > 0 && slices.ContainsFunc(v.Receipts, byKey(l.Group, l.Tx)) {
			found[l.Group] = append(found[l.Group], l.Tx)
			limit--
		}
	}
	return found, err
}

func (s *session) Probe(ctx context.Context, g audit.Group, ids []string) error {
	v, err := s.Read(ctx, "Probe")
	switch {
	case slices.ContainsFunc(v.Receipts, byKey(g, ids...)):
		return audit.ErrPresent
	case slices.ContainsFunc(v.Uncommitted, byKey(g, ids...)):
		return ErrLockTimeout
	}
	return err
}

func (s *session) write(ctx context.Context, method string, change func(*Tables)) error {
	if !s.inUpdate {
		panic("audittest: " + method + " outside of Update")
	}
	s.changes = append(s.changes, change)
	_, err := s.Read(ctx, method)
	return err
}

func (s *session) AddLosses(ctx context.Context, losses []audit.Loss) error {
	return s.write(ctx, "AddLosses", func(t *Tables) { t.Lost = slices.Concat(t.Lost, losses) })
}

func (s *session) DeleteLosses(ctx context.Context, g audit.Group, ids []string) error {
	return s.write(ctx, "DeleteLosses", func(t *Tables) {
		t.Lost = filter(t.Lost, func(l audit.Loss) bool {
			return !byKey(g, ids...)(l.Receipt) || !g.IsWithdrawn() && slices.Contains(t.Repaired, l.Tx)
		})
	})
}

func (s *session) DeleteReceipts(ctx context.Context, g audit.Group, ids []string) error {
	return s.write(ctx, "DeleteReceipts", func(t *Tables) {
		t.Receipts = slices.DeleteFunc(slices.Clone(t.Receipts), byKey(g, ids...))
	})
}

func (s *session) SetCursor(ctx context.Context, c audit.Cursor, p audit.Position) error {
	return s.write(ctx, "SetCursor", func(t *Tables) {
		changed := cursors{}
		maps.Copy(changed, t.Cursors)
		changed[c], t.Cursors = p, changed
	})
}
