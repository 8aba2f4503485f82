package harness

import (
	"paxoscommit/core"
	"paxoscommit/core/bank"
)

// report sends a MsgFound for each transaction prepared in a node's databases. It models the
// recovery scan of a process that has just restarted or taken over.
func (s *databases) report(n core.NodeID) {
	s.of(n, func(b *bank.Bank) {
		b.Found(func(m core.Message) {
			s.net.put(&m)
			s.armReportTimer(m.From, m.Tx)
		})
	})
}

// armReportTimer arms a timer on which a database reports a prepared transaction again, which
// models a periodic recovery scan. Two cases need it. If several processes act as one resource
// manager, one may have missed the response without ever restarting. Also, a core.Keeper may forget
// a transaction that is still prepared in a database.
func (s *databases) armReportTimer(r core.Role, tx core.TxID) {
	replicas := core.FullSet(s.cfg.Layout.Replicas)
	if replicas != 0 || s.cfg.retention() > 0 || s.standbys.Has(s.cfg.Layout.NodeOf(r)) {
		s.timers.arm(&core.Timer{
			Role: r, Kind: core.TimerRetry, Tx: tx,
			Await: core.Await{Kind: core.RM, IDs: core.SetOf(r.ID), Replicas: replicas},
		})
	}
}

// reportPrepared reports a prepared transaction to every replica of its resource manager.
func (s *databases) reportPrepared(t *core.Timer) {
	s.banks[t.Role.ID-1].Found(func(m core.Message) {
		for k := range max(s.cfg.Layout.Replicas, 1) {
			m.To = s.cfg.Layout.ReplicaOf(m.To, k)
			if m.Tx == t.Tx {
				s.send(&m)
			}
		}
	})
	s.armReportTimer(t.Role, t.Tx)
}
