package harness

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/bank"
	"paxoscommit/core/driver"
)

// A long-running process must not retain state for every transaction. Once a run is quiescent, the
// leak check looks for finished transactions in:
//
//   - what each machine reports as retained (core.Rememberer);
//   - every core.Table in the machine, regardless of what it reports;
//   - the compacted log.
//
// The last two require Config.InLog, where logs are bytes as on a disk, and are skipped with
// Config.LogsUnread. Timers need no check here, because a run with an armed timer is not quiescent.

// Parts of violation messages that semanticsChanges matches on.
const (
	inTable = "retains it forever in its table "
	inLog   = "but the log of "
)

// checkLeaks checks that no process retains a finished transaction. It kills mutants F09 and F10.
func (f *fairScheduler) checkLeaks() {
	if f.remember == nil {
		f.remember = f.checkRemembered
	}
	for n := range f.nodes.list {
		x := &f.nodes.list[n]
		if m, ok := x.Machine.(core.Rememberer); ok {
			m.Remember(f.remember)
		}
		if f.cfg.checksLogs() {
			f.checkTables(n)
			f.checkLog(n)
		}
		m, ok := x.standby.machine.(core.Rememberer)
		if ok && f.standbys.Has(nodeAt(n)) && x.Written == 0 { // or the standby can never run again
			m.Remember(f.remember)
		}
	}
}

// checksLogs reports whether Settle checks logs and tables for leaks.
func (c *Config) checksLogs() bool { return c.InLog && !c.LogsUnread }

// isFinished reports whether a role has declared a transaction finished.
func (f *fairScheduler) isFinished(tx core.TxID) bool {
	i := f.cfg.txn(tx)
	return i >= 0 && f.monitor.IsOver(i)
}

// checkRemembered handles a transaction that a role still retains. If it is finished, the role's
// memory grows without bound, which violates NonBlocking.
func (f *fairScheduler) checkRemembered(r core.Role, tx core.TxID) {
	if !f.isFinished(tx) || f.isUnresolvable(tx) {
		return
	}
	if r.Kind == core.Acceptor {
		f.kept[r.ID]++
	}
	if r.Kind != core.Acceptor || f.kept[r.ID] > f.cfg.retention() {
		f.monitor.Broken(checker.NonBlocking, fmt.Sprintf(
			"state leak: %v is finished, but %v retains its state forever", tx, r))
	}
}

// checkTables checks that no table of a machine has an entry for a finished transaction.
func (f *fairScheduler) checkTables(n int) {
	f.nodes.tables.each(reflect.ValueOf(f.nodes.list[n].Machine), func(field string, t table) {
		kept := 0
		for _, tx := range t.Keys() {
			if !f.isFinished(tx) || f.isUnresolvable(tx) {
				continue
			}
			if kept++; kept > f.cfg.retention() {
				f.monitor.Broken(checker.NonBlocking, fmt.Sprintf(
					"state leak: %v is finished, but %v "+inTable+"%s", tx, nodeAt(n), field))
			}
		}
	})
}

// table is any core.Table.
type table interface{ Keys() []core.TxID }

// tables finds every core.Table in a value by reflection, and caches the shapes of struct types.
type tables struct {
	known map[reflect.Type]shape
}

// shape records whether a struct is a table, or else which of its fields may contain one.
type shape struct {
	table  bool
	fields []field
}

type field struct {
	at   int
	name string
}

// each calls do for each table reachable from v, with the name of its field.
func (t *tables) each(v reflect.Value, do func(field string, t table)) { t.walk(v, "", do, 0) }

// maxWalkDepth is deep enough to get from a process through its roles to their tables.
const maxWalkDepth = 12

func (t *tables) walk(v reflect.Value, name string, do func(string, table), depth int) {
	if depth > maxWalkDepth {
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			t.walk(v.Elem(), name, do, depth+1)
		}
	case reflect.Slice:
		for i := range v.Len() {
			t.walk(v.Index(i), name, do, depth+1)
		}
	case reflect.Struct:
		s := t.shape(v.Type())
		if s.table && v.CanAddr() {
			do(name, reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Interface().(table))
		}
		for _, f := range s.fields {
			t.walk(v.Field(f.at), f.name, do, depth+1)
		}
	default:
	}
}

func isTable(t reflect.Type) bool {
	return strings.HasPrefix(t.Name(), "Table[") &&
		t.PkgPath() == reflect.TypeFor[core.TxID]().PkgPath()
}

// shape returns the shape of a struct type. It does not follow back pointers to the process or the
// layout.
func (t *tables) shape(s reflect.Type) shape {
	if known, ok := t.known[s]; ok {
		return known
	}
	found := shape{table: isTable(s)}
	for i := range s.NumField() {
		f := s.Field(i)
		back := f.Type == reflect.TypeFor[*core.Process]() || f.Type == reflect.TypeFor[*core.Layout]()
		if !found.table && !back && mayHold(f.Type, 0) {
			found.fields = append(found.fields, field{i, f.Name})
		}
	}
	if t.known == nil {
		t.known = map[reflect.Type]shape{}
	}
	t.known[s] = found
	return found
}

// mayHold reports whether a value of type t can contain a table.
func mayHold(t reflect.Type, depth int) bool {
	switch t.Kind() {
	case reflect.Interface:
		return true
	case reflect.Pointer, reflect.Slice:
		return depth < maxWalkDepth && mayHold(t.Elem(), depth+1)
	case reflect.Struct:
		if isTable(t) {
			return true
		}
		for i := range t.NumField() {
			if depth < maxWalkDepth && mayHold(t.Field(i).Type, depth+1) {
				return true
			}
		}
	default:
	}
	return false
}

// lowWaterMark records that a role knows tx, and all earlier transactions of its origin and epoch,
// to be finished.
type lowWaterMark struct {
	role core.Role
	tx   core.TxID
}

// isOf reports whether m belongs to role r and to the origin and epoch of tx.
func (m lowWaterMark) isOf(r core.Role, tx core.TxID) bool {
	return m.role == r && m.tx.Origin == tx.Origin && m.tx.Epoch == tx.Epoch
}

// lowWaterMarks holds the highest marks that a node's roles have received, and the highest that its
// log can contain. They differ if, for example, a role learns that all transactions up to 7 are
// finished and writes nothing afterward. Its log may then still mention number 5.
type lowWaterMarks struct {
	heard, written []lowWaterMark
}

func raise(list []lowWaterMark, r core.Role, tx core.TxID) []lowWaterMark {
	for i := range list {
		if m := &list[i]; m.isOf(r, tx) {
			m.tx.Seq = max(m.tx.Seq, tx.Seq)
			return list
		}
	}
	return append(list, lowWaterMark{r, tx})
}

// hear records the low-water mark of a forget or forgotten message.
func (k *lowWaterMarks) hear(m *core.Message) {
	if m.Low > 0 && (m.Type == core.MsgForget || m.Type == core.MsgForgotten) {
		tx := m.Tx
		tx.Seq = m.Low
		k.heard = raise(k.heard, m.To, tx)
	}
}

// step records the mark that an input carries, and the marks that the node could have written in
// response: in its records or, if database is set, in a database entry. log is the node's log.
func (k *lowWaterMarks) step(in *core.Input, out *core.Output, log []core.Record, database bool) {
	records := out.Records
	if in.Type == core.InputMessage && in.Msg.Low > 0 &&
		(len(records) > 0 || !isLate(&in.Msg, log) && !isUnknown(out)) {
		k.hear(&in.Msg)
	}
	if len(k.heard) == 0 {
		return
	}
	for i := range records {
		k.wrote(records[i].Role, records[i].Tx)
	}
	if database && in.Msg.Type == core.MsgPrepare { // the entry of an outcome carries no mark
		k.wrote(in.Msg.To, in.Msg.Tx)
	}
}

// isLate reports whether the receiver of a message has already logged its transaction as finished.
// It may then ignore the message's mark without a leak, because the next transaction repeats it.
func isLate(m *core.Message, log []core.Record) bool {
	for i := len(log) - 1; i >= 0; i-- {
		if r := &log[i]; r.Type == core.RecordForget && r.Role == m.To {
			if forget := r.AsMessage(); forget.Finishes(m.Tx) {
				return true
			}
		}
	}
	return false
}

// isUnknown reports whether a leader has dropped a message because it does not know the
// transaction, as it does with a response after a restart. It may ignore that mark too. A
// transaction manager may not (mutant threephase-ignores-mark).
func isUnknown(out *core.Output) bool {
	return slices.ContainsFunc(out.Dropped, func(d core.Drop) bool {
		return d.Reason == core.DropUnknown && d.Role.Kind == core.Leader
	})
}

// wrote records that a role has logged an entry for a transaction. The entry can carry any mark
// that the role has received. A database knows the marks of all roles on its node.
func (k *lowWaterMarks) wrote(r core.Role, tx core.TxID) {
	for _, h := range k.heard {
		if h.isOf(r, tx) || r.Kind == core.Resource && h.isOf(h.role, tx) {
			k.written = raise(k.written, r, h.tx)
		}
	}
}

// checkLog compacts the log of a node and checks two things:
//
//   - The log records nothing about a finished transaction except that it is finished.
//   - Finished transactions share one entry. If a role learns that transactions 1 to 7 are finished
//     and then writes an entry, that entry must cover all seven. If it has written nothing since,
//     several entries may remain.
func (f *fairScheduler) checkLog(n int) {
	x := &f.nodes.list[n]
	s := &f.nodes.summary
	s.Reset(&x.Node)
	for i := range x.ends {
		if err := s.Take(x.entry(i)); err != nil {
			f.monitor.Broken(checker.Contract, err.Error())
			return
		}
	}
	var seen []lowWaterMark
	s.Each(func(e bank.Entry) {
		role, tx := core.Role{Kind: core.Resource, ID: e.RM}, e.Tx
		if e.Type == driver.EntryRecord {
			role, tx = e.Record.Role, e.Record.Tx
			if f.cfg.retention() > 0 && e.Record.Type != core.RecordForget {
				return // see checkRemembered
			}
			if e.Record.Type != core.RecordForget && f.isFinished(tx) {
				f.monitor.Broken(checker.NonBlocking, fmt.Sprintf(
					"state leak: %v is finished, "+inLog+"%v retains forever: %v", tx, role, e.Record))
			}
		}
		if !slices.ContainsFunc(x.marks.written, func(m lowWaterMark) bool {
			return m.isOf(role, tx) && m.tx.Seq >= tx.Seq
		}) {
			return
		}
		i := slices.IndexFunc(seen, func(m lowWaterMark) bool { return m.isOf(role, tx) })
		if i >= 0 && f.cfg.retention() == 0 { // retained transactions leave gaps until they are evicted
			f.monitor.Broken(checker.NonBlocking, fmt.Sprintf(
				"state leak: %v and %v are finished, "+inLog+"%v retains an entry for each of them forever",
				seen[i].tx, tx, role))
		}
		seen = append(seen, lowWaterMark{role, tx})
	})
}
