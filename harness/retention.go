package harness

import (
	"slices"

	"paxoscommit/core"
)

// retention returns how many finished transactions each acceptor may keep.
func (c *Config) retention() int {
	if k, ok := c.Protocol.(core.Keeper); ok {
		return k.Keeps()
	}
	return 0
}

// isUnresolvable tells whether a transaction is gone that a database holds, or that some servers do not
// know. It waits for a person.
func (w *World) isUnresolvable(tx core.TxID) bool {
	return w.retains && (len(w.abstentions) > 0 || w.databases.hold(tx)) && w.isEvicted(tx)
}

// isEvicted tells whether a transaction is forgotten: no majority of acceptors remembers it, or no
// leader does. Each keeps only the latest transactions, and some may be dead or have lost their
// logs. A client that asks then may get no answer.
func (w *World) isEvicted(tx core.TxID) bool {
	if w.cfg.retention() == 0 {
		return false
	}
	i, later, able := w.cfg.txn(tx), 0, 0
	for k := range w.cfg.Txns {
		if k != i && w.monitor.Outcome(k) != core.NoValue {
			later++
		}
	}
	if later < w.cfg.retention() && len(w.abstentions) == 0 { // then no acceptor may have dropped it
		return false
	}
	knows := func(r core.Role) bool {
		n := w.cfg.Layout.NodeOf(r)
		return !w.Dead(n) && !w.abstains(n, i)
	}
	for id := range w.cfg.Layout.Acceptors {
		r := core.Role{Kind: core.Acceptor, ID: uint8(id + 1)}
		if !w.monitor.Forgot(i, r) && knows(r) {
			able++
		}
	}
	for n := range w.nodes.list {
		if w.hasCaughtUp(nodeAt(n), i) {
			return false
		}
	}
	leads := false
	for id := range w.cfg.Layout.Leaders {
		leads = leads || knows(core.Role{Kind: core.Leader, ID: uint8(id + 1)})
	}
	return able < w.cfg.Layout.Majority() || !leads
}

// isWaitingFor tells whether any of these timers can still help. Those about transactions that are
// lost run for ever.
func (w *World) isWaitingFor(list timers) bool {
	return slices.ContainsFunc(list, func(t core.Timer) bool { return !w.isUnresolvable(t.Tx) })
}

// isPreparedAgain tells whether a database holds a transaction that a core.Keeper has finished: its
// PREPARE was slower than the outcome. Then a leader has to take over, because its own memory says
// only that the transaction is finished. A client that asks meanwhile waits for that too.
func (w *World) isPreparedAgain(open undecidedRole) bool {
	i := w.cfg.txn(open.tx)
	return w.cfg.retention() > 0 && w.monitor.Outcome(i) != core.NoValue &&
		(open.role.Kind == core.RM || w.monitor.IsOver(i))
}
