//go:build unix

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"paxoscommit/txn"
)

// In last-resource mode each service also audits the bank without locks, alternately with View and
// with a plain transaction. Views enter the history as reads. Plain reads are only counted: they
// show that the load can fracture a read.
const (
	viewRead  = "view"
	plainRead = "plain"
)

type runner func(context.Context, []txn.Database, func(*txn.Tx) error) error

func (b *bankService) audit(ctx context.Context) {
	id := int(b.ids.Add(1))
	for ctx.Err() == nil {
		for kind, run := range map[string]runner{viewRead: b.client.View, plainRead: b.client.Do} {
			if err := b.auditOnce(id, kind, run); err != nil {
				b.log.Info("audit failed", "kind", kind, "err", err)
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// auditOnce reads the version of one pair. If the databases disagree on any pair, it records a
// value that was never written.
func (b *bankService) auditOnce(id int, kind string, run runner) error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	pair, began := 1+rand.IntN(pairs), now()
	var versions, totals [2]int
	databases := []txn.Database{b.sides[0].Database, b.sides[1].Database}
	err := run(ctx, databases, func(tx *txn.Tx) (err error) {
		for i, s := range b.sides {
			if totals[i], err = s.queryInt(ctx, tx, "select sum(version) from accounts"); err != nil {
				return err
			}
			query := fmt.Sprint("select version from accounts where id = ", pair)
			if versions[i], err = s.queryInt(ctx, tx, query); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	var value any = versions[0]
	if totals[0] != totals[1] || kind == viewRead && versions[0] != versions[1] {
		value = fmt.Sprintf("versions %v, totals %v", versions, totals)
	}
	b.emit(event{id, "invoke", kind, fmt.Sprint(pair), nil, began, 0})
	b.emit(event{id, "ok", kind, fmt.Sprint(pair), value, now(), 0})
	return nil
}

// countAudit counts an audit, and turns a View into a read. It reports whether the event stays out
// of the history. The caller holds mu.
func (s *system) countAudit(e *event) (isDropped bool) {
	if e.F != viewRead && e.F != plainRead {
		return false
	}
	if e.Type == "ok" {
		s.counts[e.F]++
	}
	if _, isFractured := e.Value.(string); isFractured {
		s.counts[e.F+" fractured"]++
	}
	isDropped, e.F = e.F == plainRead, "read"
	return isDropped
}

// printAudits reports whether any View has succeeded, and prints the counts if so.
func (s *system) printAudits() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts[viewRead] > 0 {
		fmt.Printf("fractured: %d of %d Views, %d of %d plain reads\n", s.counts[viewRead+" fractured"],
			s.counts[viewRead], s.counts[plainRead+" fractured"], s.counts[plainRead])
	}
	return s.counts[viewRead] > 0
}
