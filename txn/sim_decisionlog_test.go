package txn

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"paxoscommit/core"
	mysqlrm "paxoscommit/txn/internal/mysql"
	"paxoscommit/txn/internal/postgres"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"
)

// A simulated database keeps its decision log among its rows, under negative numbers. So a restored
// copy lacks the latest records too.

func simDecision(tx core.TxID) (row int) { return -int(tx.Word()) }
func simRangeRow(source int64) (row int) { return -xid.LastResourceBit - int(source) }

// decision returns the decision record of a transaction, as text.
func (d *simDB) decision(tx core.TxID) string {
	return [...]string{"", "", "rolled back", "committed"}[d.rows[simDecision(tx)]]
}

// insertDecision inserts a decision unless there is one, and returns the one that holds. Callers
// hold mu.
func (d *simDB) insertDecision(tx core.TxID, v core.Value) (core.Value, error) {
	if err := d.awaitGate(); err != nil {
		return core.NoValue, err
	}
	source, _ := xid.RecordKey(tx)
	row := simDecision(tx)
	switch {
	case d.rows[simRangeRow(source)] == 0:
		return core.NoValue, rm.ErrUnknownRange
	case d.rows[row] == 0:
		d.write(simRecord{}, map[int]int{row: int(v)})
	}
	return core.Value(d.rows[row]), nil
}

// runReplicated runs f on the recovery connection, and waits for the standby.
func (p *simPool) runReplicated(ctx context.Context, f func(d *simDB) error) error {
	a, err := recoveryRequest(ctx, p, func(*simSession) simResponse {
		p.simDB.mu.Lock()
		err := f(p.simDB)
		p.simDB.mu.Unlock()
		return simResponse{err: err, isReplicated: p.replicate(p.cancelDelay())}
	})
	if err == nil && a.err == nil && !a.isReplicated {
		err = postgres.ErrStandbyUnavailable
	}
	return errors.Join(a.err, err)
}

func (p *simPool) AddRange(ctx context.Context, s rm.Range) error {
	return p.runReplicated(ctx, func(d *simDB) error {
		if d.rows[simRangeRow(s.ID)] != 0 {
			return rm.ErrRangeExists
		}
		d.write(simRecord{}, map[int]int{simRangeRow(s.ID): int(time.Now().Unix())})
		return nil
	})
}

func (p *simPool) Decision(
	ctx context.Context, tx core.TxID, abortIfAbsent bool,
) (v core.Value, err error) {
	later := new(core.Value) // the response may come after this call has returned
	err = p.runReplicated(ctx, func(d *simDB) (err error) {
		if *later = core.Value(d.rows[simDecision(tx)]); abortIfAbsent {
			*later, err = d.insertDecision(tx, core.Aborted)
		}
		return err
	})
	if err != nil {
		return core.NoValue, err
	}
	return *later, nil
}

func (p *simPool) Barrier(ctx context.Context) error {
	return p.runReplicated(ctx, func(*simDB) error { return nil })
}

func (p *simPool) HasRange(ctx context.Context, id int64) (bool, error) {
	return recoveryRequest(ctx, p, func(*simSession) bool {
		p.simDB.mu.Lock()
		defer p.simDB.mu.Unlock()
		return p.rows[simRangeRow(id)] != 0
	})
}

func (p *simPool) CheckRecovery(ctx context.Context, _ bool) error {
	_, err := p.Recover(ctx, 0)
	return err
}

// ExpiredRanges and DeleteRange matter only after days, which no simulated run lasts.
func (p *simPool) ExpiredRanges(context.Context, string, time.Duration, int) ([]rm.Range, error) {
	return nil, nil
}

func (p *simPool) DeleteRange(context.Context, int64, func() error) error { return nil }

func (t *simTx) CommitWithDecision(ctx context.Context, tx core.TxID) error {
	if t.conn == nil {
		return rm.RolledBack(errSimBrokenConn)
	}
	a, err := simProbe{t.p, t.conn}.send(ctx, func(s *simSession) simResponse {
		d := t.p.simDB
		d.mu.Lock()
		if s.failed == nil {
			s.failed = d.awaitGate()
		}
		if s.failed == nil && s.stale {
			s.failed = errors.New("could not serialize access")
		}
		if s.failed == nil && d.rows[simDecision(tx)] != 0 {
			s.failed = rm.ErrFenced
		}
		if source, _ := xid.RecordKey(tx); s.failed == nil && d.rows[simRangeRow(source)] == 0 {
			s.failed = rm.ErrUnknownRange
		}
		failed := s.failed
		if failed == nil {
			rows := maps.Clone(s.writes)
			rows[simDecision(tx)] = int(core.Committed)
			d.write(simRecord{}, rows)
		}
		d.mu.Unlock()
		t.p.w.Event("decided " + d.host())
		isReplicated := failed == nil && d.replicate(d.cancelDelay())
		d.rollback(s) // releases its locks
		return simResponse{err: failed, isReplicated: isReplicated}
	})
	t.releaseConn(err != nil)
	switch {
	case err != nil:
		return err
	case a.err != nil:
		return rm.RolledBack(a.err)
	case !a.isReplicated:
		return postgres.ErrStandbyUnavailable
	}
	return nil
}

// ListPrepared reports ages as the real databases do. In some incarnations PostgreSQL's clock is an
// hour off.
func (p *simPool) ListPrepared(ctx context.Context) ([]rm.PreparedBranch, error) {
	return recoveryRequest(ctx, p, func(*simSession) (all []rm.PreparedBranch) {
		p.simDB.mu.Lock()
		defer p.simDB.mu.Unlock()
		for _, name := range slices.Sorted(maps.Keys(p.prepared)) {
			h := rm.PreparedBranch{XID: name, Quarantine: mysqlrm.DetachDelay}
			if !p.maria {
				h = rm.PreparedBranch{XID: name, PreparedFor: time.Since(p.prepared[name].at) + p.clockJump}
			}
			all = append(all, h)
		}
		return all
	})
}

// InsertHeuristic and SetRangeParticipants are for operators, whom no simulated run has.
func (p *simPool) InsertHeuristic(context.Context, core.TxID, bool) error {
	return errors.ErrUnsupported
}

func (p *simPool) SetRangeParticipants(context.Context, int64, string) error {
	return errors.ErrUnsupported
}

var (
	_ rm.DecisionLog  = (*simPool)(nil)
	_ rm.Decider      = (*simTx)(nil)
	_ rm.WriteTracker = (*simTx)(nil)
)
