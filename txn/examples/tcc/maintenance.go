package tcc

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// Maintain purges expired fences, and logs the branches that need repair. It does so at once, and
// then every minute until ctx ends. Every replica may run it.
func (s *Service[Op]) Maintain(ctx context.Context) {
	for {
		err := errors.Join(s.purge(ctx), s.reportDamage(ctx))
		if err != nil && ctx.Err() == nil {
			s.log().Warn("maintenance failed", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Minute):
		}
	}
}

// purge deletes expired fences. A tried branch never expires: its transaction may have committed.
func (s *Service[Op]) purge(ctx context.Context) error {
	_, err := s.Pool.Exec(ctx, `
		delete from tcc_branch
		where state in ('refused', 'confirmed', 'canceled') and changed < now() - $1::interval`,
		fenceRetention)
	return err
}

// reportDamage logs the oldest lost and split branches, until an operator has repaired them.
func (s *Service[Op]) reportDamage(ctx context.Context) error {
	rows, err := s.Pool.Query(ctx, `
		select caller, key, state from tcc_branch
		where state in ('lost', 'split') order by changed limit 100`)
	if err != nil {
		return err
	}
	var caller, xid string
	var damage state
	_, err = pgx.ForEachRow(rows, []any{&caller, &xid, &damage}, func() error {
		s.logDamage(caller, xid, damage)
		return nil
	})
	return err
}

func (s *Service[Op]) logDamage(caller, xid string, damage state) {
	s.log().Error("branch needs repair: compare the data with the caller's",
		"caller", caller, "xid", xid, "state", damage)
}
