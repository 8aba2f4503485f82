package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/fuzz/internal/spelling"
	"paxoscommit/harness"
	"paxoscommit/internal/finding"
)

// logWholeState applies if compaction changes what a node recovers, and drops a custom record of
// that node. If the node has records of several transactions, their order may be the cause instead.
func (d *diagnosis) logWholeState() string {
	if d.violation.Finding.Kind != finding.LossyCompaction {
		return ""
	}
	txns := map[core.TxID]bool{}
	last := map[core.Record]core.Record{} // by type and role
	isSuperseded := false
	harness.ReplaySteps(d.Schedule, func(step *harness.Step) {
		for _, r := range step.Out.Records {
			if d.Config.Layout.NodeOf(r.Role) != d.violation.Finding.Node {
				continue
			}
			slot := core.Record{Type: r.Type, Role: r.Role}
			if old, ok := last[slot]; ok && old != r && spelling.IsOwn(&r) {
				isSuperseded = true
			}
			last[slot] = r
			txns[r.Tx] = true
		}
	})
	if !isSuperseded || len(txns) > 1 {
		return ""
	}
	return "Compaction keeps only the last record of each type and transaction. Log the whole " +
		"state in each record, such as all instances, and not only what has changed."
}
