package harness

import (
	"fmt"
	"slices"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/driver"
)

// databases are the simulated databases of the resource managers. They survive the crashes of their
// nodes. With Config.InLog the nodes run their own databases, and the simulated ones only mirror
// the durable log entries.
type databases struct {
	*shared
	banks    []bank.Bank // by resource manager, from 0
	keepRows bool        // the protocol is a core.RowKeeper
}

func (s *databases) reset(all *shared) {
	s.shared = all
	c := s.cfg
	s.keepRows = core.IsRowKeeper(c.Protocol)
	s.banks = slices.Grow(s.banks[:0], c.Layout.RMs)[:c.Layout.RMs]
	for i := range s.banks {
		s.banks[i].Reset(uint8(i+1), c.Layout.RMs, c.Opening)
		s.banks[i].MariaDB = c.MariaDB
		s.banks[i].HasStandby(c.Budget[GoBack] > 0 && !c.InLog)
	}
}

// nodeOf returns the node of the i-th database.
func (s *databases) nodeOf(i int) core.NodeID {
	return s.cfg.Layout.NodeOf(core.Role{Kind: core.Resource, ID: uint8(i + 1)})
}

// deliver passes a message to a database and sends its response.
func (s *databases) deliver(m *core.Message) {
	done := false
	defer func() {
		if !done { // an unrecovered panic would exit the program and lose the seed
			s.monitor.Broken(checker.Contract,
				fmt.Sprintf("the database panicked on %v: %s", m, DescribePanic(recover())))
		}
	}()
	s.handle(m)
	done = true
}

// handle is like deliver, but without the panic handler.
func (s *databases) handle(m *core.Message) {
	b := &s.banks[m.To.ID-1]
	tx := b.Named(m)
	if tx != m.Tx && s.canRefuse(m) { // duplicate branch name: PostgreSQL error 42710
		s.refuse(m)
		return
	}
	i := s.cfg.txn(tx)
	if i < 0 {
		s.monitor.Broken(checker.Contract, "unknown transaction, which no client requested: "+m.String())
		return
	}
	did, answer, err := b.Take(m, &s.cfg.Txns[i].Work)
	if err != nil {
		s.monitor.Broken(checker.Contract, err.Error())
		return
	}
	s.monitor.Did(i, did, answer.Val, b)
	if did == bank.NoEffect && m.Type != core.MsgPrepare && b.Holds(tx) {
		s.monitor.Saw(checker.SawHeldAway)
	}
	switch did {
	case bank.Held:
		s.armReportTimer(m.To, tx)
	case bank.Applied, bank.RolledBack:
		s.timers.disarm(&core.Timer{Role: m.To, Kind: core.TimerRetry, Tx: tx})
	default:
	}
	s.dropRow(i, m)
	s.answer(&answer)
}

// dropRow garbage-collects the decision record of the i-th transaction once no branch of it is or
// can still become prepared. It does so only for every second transaction, because real services
// collect late.
func (s *databases) dropRow(i int, m *core.Message) {
	if !s.keepRows || i%2 == 0 {
		return
	}
	prepared, decider := core.Set(0), m.Members
	for ; decider.Len() > 1; decider &= decider - 1 {
		if b := &s.banks[decider.First()-1]; b.Holds(m.Tx) {
			prepared = prepared.With(b.RM)
		} else if !b.IsOver(m.Tx) {
			return
		}
	}
	s.banks[decider.First()-1].Drop(m.Tx, prepared)
}

// logged mirrors a durable log entry on the simulated database.
func (s *databases) logged(e *bank.Entry) {
	if e.Type == driver.EntryStart {
		return
	}
	if i := s.cfg.txn(e.Tx); i >= 0 {
		s.monitor.Logged(i, e, &s.banks[e.RM-1])
	} else {
		s.monitor.Broken(checker.Contract, "unknown transaction, which no client "+
			"requested: "+e.Tx.String())
	}
}

// canRefuse reports whether a database may fail the request in m.
func (s *databases) canRefuse(m *core.Message) bool {
	return !s.cfg.InLog && m.To.Kind == core.Resource &&
		(m.Type == core.MsgPrepare || m.Type == core.MsgDecide && !s.banks[m.To.ID-1].HasRow(m.Tx)) &&
		!s.banks[m.To.ID-1].IsOver(m.Tx)
}

// refuse makes a database fail to prepare and vote aborted.
func (s *databases) refuse(m *core.Message) {
	b := &s.banks[m.To.ID-1]
	b.Close(m.Tx, 0)
	if i := s.cfg.txn(m.Tx); i >= 0 {
		s.monitor.Did(i, bank.Failed, core.Aborted, b)
	}
	s.answer(&core.Message{
		Type: core.MsgVote, Val: core.Aborted, From: m.To, To: m.From, Tx: m.Tx, Members: m.Members,
		Bal: m.Bal, Branch: m.Branch,
	})
}

// answer sends a database's response to its resource manager, unless the resource manager is down.
func (s *databases) answer(m *core.Message) {
	if m.Val != core.NoValue && s.net.up.Has(s.cfg.Layout.NodeOf(m.To)) {
		s.net.put(m)
	}
}

// of calls f for the database of each resource manager of a node.
func (s *databases) of(n core.NodeID, f func(*bank.Bank)) {
	for i := range s.banks {
		if s.cfg.Layout.NodeOf(core.Role{Kind: core.RM, ID: s.banks[i].RM}) == n {
			f(&s.banks[i])
		}
	}
}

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

// canGoBack reports whether a database of the node can be rewound.
func (s *databases) canGoBack(n core.NodeID) bool {
	for i := range s.banks {
		if s.nodeOf(i) == n && s.banks[i].CanGoBack() {
			return true
		}
	}
	return false
}

// goBack makes each database of a node lose its latest applied outcome. The databases then report
// their prepared transactions, as after a restart.
func (s *databases) goBack(n core.NodeID) {
	for i := range s.banks {
		if b := &s.banks[i]; s.nodeOf(i) == n && b.CanGoBack() {
			tx, undone := b.GoBack()
			s.monitor.WentBack(s.cfg.txn(tx), undone, b)
			s.armReportTimer(core.Role{Kind: core.Resource, ID: b.RM}, tx)
		}
	}
	if s.net.up.Has(n) {
		s.report(n)
	}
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
			if m.To = s.cfg.Layout.ReplicaOf(m.To, k); m.Tx == t.Tx {
				s.send(&m)
			}
		}
	})
	s.armReportTimer(t.Role, t.Tx)
}

// hold reports whether any database holds the transaction prepared.
func (s *databases) hold(tx core.TxID) bool {
	for i := range s.banks {
		if s.banks[i].Holds(tx) {
			return true
		}
	}
	return false
}

// locked returns a live resource manager and a transaction that its database still holds prepared.
// It ignores transactions for which lost returns true.
func (s *databases) locked(lost func(core.TxID) bool) (core.Role, core.TxID) {
	for k := range s.banks {
		if !s.net.up.Has(s.nodeOf(k)) {
			continue
		}
		for i := range s.cfg.Txns {
			if tx := s.cfg.Txns[i].ID; s.banks[k].Holds(tx) && !lost(tx) {
				return core.Role{Kind: core.RM, ID: uint8(k + 1)}, tx
			}
		}
	}
	return core.Role{}, core.TxID{}
}
