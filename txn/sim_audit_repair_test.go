package txn

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"paxoscommit/txn/internal/audit"
)

// The operator of TestAuditSimulation repairs from each complete list, without looking at the data.
// The methods of auditCluster need its lock.

// repairedValue is what a repair writes into the business row, where a transaction writes 1.
const repairedValue = 2

// listedBranches returns the unrepaired rows, without the gaps.
func (c *auditCluster) listedBranches() (listed []lostBranch) {
	for _, d := range c.dbs {
		for _, l := range d.tables.Losses() {
			if !l.IsRepaired && !audit.IsGap(l.Tx) {
				row, _ := strconv.Atoi(l.Note) // checkListed has checked it
				listed = append(listed, lostBranch{c.txs[row], d})
			}
		}
	}
	return listed
}

func (c *auditCluster) isAnywhere(t *auditTx) bool {
	return c.sum(func(d *simDB) int { return d.rows[t.row] }) > 0
}

// isSuspect reports whether a gap tells the operator to compare the data of this transaction.
func (c *auditCluster) isSuspect(t *auditTx) bool {
	return slices.ContainsFunc(c.dbs, func(d *simDB) bool {
		return slices.ContainsFunc(d.tables.Lost, t.isNamedBy)
	})
}

func (t *auditTx) isNamedBy(gap audit.Loss) bool { return strings.Contains(gap.Note, " "+t.id+" ") }

// repair redoes those of the branches that are still listed. None may be stale (invariant R10).
func (c *auditCluster) repair(branches []lostBranch, isChosen func() bool) {
	for _, b := range c.listedBranches() {
		switch {
		case !slices.Contains(branches, b), c.isSuspect(b.auditTx):
		case !c.isAnywhere(b.auditTx):
			c.fail("%s lists %s after a complete audit, but no database has it", b.db.host(), b.id)
		case isChosen():
			b.db.write(simRecord{}, map[int]int{b.row: repairedValue})
			b.db.tables.Repaired = append(slices.Clip(b.db.tables.Repaired), b.id)
			c.counts["repaired"]++
		}
	}
}

// repairAll follows the manual, and requires that only transactions with a gap stay split.
func (r *auditRun) repairAll() {
	if _, err := r.auditor.Audit(context.Background()); err != nil {
		r.locked(func() { r.fail("the last audit: %v", err) })
	}
	r.locked(func() {
		r.checkEnd()
		r.repair(r.listedBranches(), func() bool { return true })
		for _, t := range r.txs {
			for _, d := range r.dbs {
				switch {
				case !t.hasReceipts || !d.lacks(t) || !r.isAnywhere(t):
				case r.isSuspect(t):
					r.counts["repair without its other half"]++
				case !r.isInGap(lostBranch{t, d}):
					r.fail("%s lacks %s after all repairs", d.host(), t.id)
				}
			}
		}
	})
}
