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

// A process that runs for years must not keep something of each transaction. So when a run has come
// to rest, and a process has said that a transaction is finished, three things are judged:
//
//   - what a machine says that it remembers (core.Rememberer);
//   - each core.Table in the machine, whatever it says;
//   - the log, as it is when it is compacted.
//
// The last two are judged in runs with Config.InLog, in which logs are bytes as on a disk, unless
// Config.LogsUnread is set. Timers are judged before: a run with one that is armed has not come to
// rest.

// How a violation says where something is kept.
const (
	inTable = "retains it forever in its table "
	inLog   = "but the log of "
)

// checkLeaks demands that no process keeps what it knew of a finished transaction. Without this:
// F09, F10.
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
		if ok && f.standbys.Has(nodeAt(n)) && x.Written == 0 { // else that process can never go on
			m.Remember(f.remember)
		}
	}
}

// checksLogs tells whether Settle judges what logs and tables keep.
func (c *Config) checksLogs() bool { return c.InLog && !c.LogsUnread }

// isFinished tells whether a role has said that a transaction is finished.
func (f *fairScheduler) isFinished(tx core.TxID) bool {
	i := f.cfg.txn(tx)
	return i >= 0 && f.monitor.IsOver(i)
}

// checkRemembered takes a transaction that a role still remembers. It breaks NonBlocking if the
// transaction is finished, because then the memory of the role grows for ever.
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

// checkTables demands that no table of a machine has an entry for a finished transaction.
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

// tables finds every core.Table in a value, by reflection. It remembers what it knows of structs.
type tables struct {
	known map[reflect.Type]shape
}

// shape says of a struct whether it is a table, or else which fields may lead to one.
type shape struct {
	table  bool
	fields []field
}

type field struct {
	at   int
	name string
}

// each calls do for each table in what v points to, with the field that it is in.
func (t *tables) each(v reflect.Value, do func(field string, t table)) { t.walk(v, "", do, 0) }

// maxWalkDepth is how deep walk goes: a process, its places, a part, its tables.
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

// shape says where a struct type has tables. It does not follow fields that point back, to the
// process or the layout.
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

// mayHold tells whether a value of a type can have a table in it.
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

// lowWaterMark is a low-water mark: the role knew that this transaction, and all earlier ones of its origin
// and epoch, are finished.
type lowWaterMark struct {
	role core.Role
	tx   core.TxID
}

// isOf tells whether m is a mark of r, for transactions of the same origin and epoch as tx.
func (m lowWaterMark) isOf(r core.Role, tx core.TxID) bool {
	return m.role == r && m.tx.Origin == tx.Origin && m.tx.Epoch == tx.Epoch
}

// lowWaterMarks are the low-water marks of a node: the highest that its roles have heard of, and the
// highest that its last log entry could have contained. For example, a role hears that all
// transactions up to 7 are finished, and writes nothing more: then its log may still name number 5.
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

// hear notes the low-water mark in a message that says that a transaction is over.
func (k *lowWaterMarks) hear(m *core.Message) {
	if m.Low > 0 && (m.Type == core.MsgForget || m.Type == core.MsgForgotten) {
		tx := m.Tx
		tx.Seq = m.Low
		k.heard = raise(k.heard, m.To, tx)
	}
}

// step notes what a node has heard from an input, and could write in answer to it: these records,
// and perhaps something about its database.
func (k *lowWaterMarks) step(in *core.Input, records []core.Record, database bool) {
	if in.Type == core.InputMessage {
		k.hear(&in.Msg)
	}
	if len(k.heard) == 0 {
		return
	}
	for i := range records {
		k.wrote(records[i].Role, records[i].Tx)
	}
	if database && in.Msg.Type == core.MsgPrepare { // the entry of an outcome says only that
		k.wrote(in.Msg.To, in.Msg.Tx)
	}
}

// wrote notes that a role has written something about a transaction. Its entry can say what the
// role has heard. A database knows what any role of its node has heard.
func (k *lowWaterMarks) wrote(r core.Role, tx core.TxID) {
	for _, h := range k.heard {
		if h.isOf(r, tx) || r.Kind == core.Resource && h.isOf(h.role, tx) {
			k.written = raise(k.written, r, h.tx)
		}
	}
}

// checkLog compacts the log of a node, and demands two things of what is left:
//
//   - Of a finished transaction the log says only that it is finished.
//   - Finished transactions share one entry. For example, a role hears that transactions 1 to 7 are
//     finished, and then writes an entry. That entry can cover all seven, so no second one may
//     stay. If the role has written nothing since it heard so, it may keep several.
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
				return // see remembers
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
		if i >= 0 && f.cfg.retention() == 0 { // what is kept leaves gaps, until it is dropped too
			f.monitor.Broken(checker.NonBlocking, fmt.Sprintf(
				"state leak: %v and %v are finished, "+inLog+"%v retains an entry for each of them forever",
				seen[i].tx, tx, role))
		}
		seen = append(seen, lowWaterMark{role, tx})
	})
}
