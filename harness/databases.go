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
	if s.keepRows {
		s.collectDecisionRecord(i, m)
	}
	s.answer(&answer)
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

// hold reports whether any database holds the transaction prepared.
func (s *databases) hold(tx core.TxID) bool {
	for i := range s.banks {
		if s.banks[i].Holds(tx) {
			return true
		}
	}
	return false
}

// countHeld returns the number of prepared branches in all databases.
func (s *databases) countHeld() (n int) {
	for k := range s.banks {
		for i := range s.cfg.Txns {
			if s.banks[k].Holds(s.cfg.Txns[i].ID) {
				n++
			}
		}
	}
	return n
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
