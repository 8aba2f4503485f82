package mysql

import (
	"context"
	"database/sql"
	"slices"

	"paxoscommit/txn/internal/xid"
)

// With a binary log, MariaDB runs XA COMMIT ... ONE PHASE as an internal two-phase commit under the
// branch's own XID, and by default responds before InnoDB has synced the second phase. Its crash
// recovery completes only XIDs that it has generated itself. So after a crash the branch can be
// prepared, even if its commit was acknowledged. MySQL completes such branches.

// RevertsOnePhase implements rm.OnePhaseReverter.
func (m *Manager) RevertsOnePhase() bool { return m.hasBinLog && !m.IsMySQL }

// commitReverted commits the listed branches of which this database is the last resource.
//
// Invariant T20: no client prepares such a branch, so a crash has reverted or interrupted its
// commit. The other participants may have committed. None has rolled back, because the branch holds
// the lock on the decision record, for which an abort record would wait. That lock also blocks
// every lookup, so the state machine cannot resolve the branch (mutant maria-reverted-stays).
func (m *Manager) commitReverted(
	ctx context.Context, conn *sql.Conn, xids, prefixes []string,
) error {
	for _, text := range xids {
		x, ok := xid.Parse(text)
		names := xid.Namespace{Cluster: x.Cluster}
		if !ok || !slices.Contains(prefixes, names.LastResourcePrefix()) || !x.IsInLastResource() ||
			text != names.Format(x.Tx, x.Participants, x.Database) {
			continue
		}
		_, err := conn.ExecContext(ctx, resolveSQL(true)+text+"'")
		if err == nil {
			m.log.Warn("completed a commit that a crash of MariaDB left prepared; check its replicas",
				"database", m.Num, "tx", x.ID())
		} else if !hasNumber(err, unknownXID, rolledBack) { // see Resolve
			return err
		}
	}
	return nil
}
