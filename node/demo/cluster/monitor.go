package cluster

import (
	"bytes"
	"fmt"
	"slices"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/driver"
	"paxoscommit/harness"
)

// budget is how many steps of a model each checker may take for the history of a round.
const budget = 20_000_000

// follow reads the new entries of a node's log. It queues one event, which checks them and then
// runs the callback then. The log is read when a line arrives, not when it is checked, because the
// node may compact it in between.
func (r *round) follow(m *node, then func()) {
	m.following.Lock()
	defer m.following.Unlock()
	var entries [][]byte
	err := m.tail.Next(m.dir, func(text []byte) error {
		entries = append(entries, bytes.Clone(text))
		return nil
	})
	r.events <- func() {
		r.enqueueCheck(func() { r.watch(m, entries, err) })
		then()
	}
}

// watch passes a node's new log entries to the monitor.
func (r *round) watch(m *node, entries [][]byte, err error) {
	for i := 0; i < len(entries) && err == nil; i++ {
		var e bank.Entry
		if e, err = bank.ParseEntry(entries[i]); err == nil {
			err = r.entry(m, &e)
		}
	}
	if err != nil {
		r.monitor.Broken(checker.Contract, fmt.Sprintf("the log of %s: %v", m.name, err))
	}
}

func (r *round) entry(m *node, e *bank.Entry) error {
	if e.Type == driver.EntryRecord {
		r.monitor.Durable(&e.Record)
		return nil
	}
	b := m.banks[e.RM]
	if e.Type == driver.EntryStart || b == nil {
		return nil
	}
	i := r.index(e.Tx)
	if i < 0 {
		return fmt.Errorf("%w: entry for %v, which no client submitted", driver.ErrEntry, e.Tx)
	}
	r.monitor.Logged(i, e, b)
	return nil
}

func (r *round) index(tx core.TxID) int {
	i, ok := slices.BinarySearchFunc(r.world.Txns, tx, func(t checker.Txn, tx core.TxID) int {
		return t.ID.Compare(tx)
	})
	if !ok {
		return -1
	}
	return i
}

// finish runs the final checks of a round in which every process has decided.
func (r *round) finish() (checker.Verdict, error) {
	r.monitor.Finish()
	if r.monitor.Violation() != nil {
		return checker.Violated, nil
	}
	verdict, err := new(harness.Judge).JudgeEnd(&harness.End{
		Config: &r.world, Monitor: &r.monitor, Step: r.step, Budget: budget,
		Balance: func(a bank.Account) (int64, bool) {
			rm := r.world.RMOf(a)
			n := r.world.Layout.NodeOf(core.Role{Kind: core.Resource, ID: rm})
			return r.nodes[n-1].banks[rm].Balance(a), true
		},
	})
	if err != nil {
		return checker.Unknown, fmt.Errorf("cluster: check the client history: %w", err)
	}
	return verdict, nil
}
