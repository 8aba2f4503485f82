package history

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/models"
)

// A TxnRecorder notes the transactions that clients run on a database, so that a test can ask
// which isolation level they reached. Any number of goroutines may use it at once. The zero
// TxnRecorder is ready.
//
//	txn := rec.Begin()                // before BEGIN is sent
//	txn.Read("x", v)                  // after the answer has come; nil if there is no row
//	txn.Write("x", 18)                // before the statement is sent
//	txn.End(isolation.Outcome(tx.Commit()))
//
//	require.NoError(t, rec.Check(history.SnapshotIsolation))
//
// Write each value to a key once, for example by counting: then the reads tell which write they
// saw. Read all keys in a last transaction. Otherwise a write that was lost at the end is not
// found.
//
// The keys may hold values before the first transaction, if they are no lists. Two transactions
// must read such a value, on any keys, before it is written.
type TxnRecorder struct {
	mu     sync.Mutex
	now    int64
	txns   []*RecordedTxn
	free   []int // Processes without an open transaction.
	number int   // How many processes there are.
	lists  bool  // There was an Append.
}

// A RecordedTxn is a transaction that a client has begun.
type RecordedTxn struct {
	recorder  *TxnRecorder
	process   int
	call, end int64
	how       EventType // 0 while it runs.
	text      events.TxnText
	err       error
}

// Begin notes that a transaction is about to begin.
func (r *TxnRecorder) Begin() *RecordedTxn {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.free) == 0 {
		r.free = append(r.free, r.number)
		r.number++
	}
	r.now++
	last := len(r.free) - 1
	t := &RecordedTxn{recorder: r, process: r.free[last], call: r.now}
	r.free = r.free[:last]
	r.txns = append(r.txns, t)
	return t
}

// Read notes what the transaction saw: a value or nil, or a slice of values if the key is a list.
func (t *RecordedTxn) Read(key string, saw any) { t.add("r", key, nil, saw) }

// Write notes that the transaction is about to replace the value of the key.
func (t *RecordedTxn) Write(key string, value any) { t.add("w", key, value, value) }

// Append notes that the transaction is about to append a value to the list of the key. The
// database must append it, in one statement. If the client reads the list, adds to it and writes it
// back, use Write with a value for each version of the list.
func (t *RecordedTxn) Append(key string, value any) { t.add("append", key, value, value) }

func (t *RecordedTxn) add(f, key string, asked, saw any) {
	t.recorder.mu.Lock()
	defer t.recorder.mu.Unlock()
	if t.how != 0 {
		late := fmt.Errorf("history: %s of %q after its transaction ended", f, key)
		t.err = errors.Join(t.err, late)
		return
	}
	t.recorder.lists = t.recorder.lists || f == "append"
	t.err = errors.Join(t.err, t.text.Add(f, key, asked, saw))
}

// End notes how the transaction ended: OK if it committed; Fail if it surely did not, because the
// client rolled it back or the database refused it; Info if nothing is known, for example after a
// time-out of the COMMIT. A transaction without End counts as Info.
func (t *RecordedTxn) End(how EventType) {
	r := t.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	if t.how != 0 {
		t.err = errors.Join(t.err, errors.New("history: a transaction ended twice"))
		return
	}
	r.now++
	t.how, t.end = how, r.now
	if how != Info { // Else it may still be at work, and the process may not go on.
		r.free = append(r.free, t.process)
	}
}

// Events returns what was recorded, for WriteJSON. The error says which call of the recorder was
// wrong.
func (r *TxnRecorder) Events() ([]Event, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []Event
	for _, t := range r.txns {
		if t.err != nil {
			return nil, t.err
		}
		asked, saw := events.Listed(t.text.Asked...), events.Listed(t.text.Answer...)
		e := Event{Process: t.process, Type: Invoke, F: "txn", Value: asked, Time: t.call}
		all = append(all, e)
		if t.how == 0 {
			continue
		}
		if e.Type, e.Time = t.how, t.end; t.how == OK {
			e.Value = saw
		}
		all = append(all, e)
	}
	slices.SortFunc(all, func(a, b Event) int { return cmp.Compare(a.Time, b.Time) })
	for i := range all {
		all[i].Line = i + 1
	}
	return all, nil
}

// History returns what was recorded as a history of the model append if there was an Append, else
// of kv.
func (r *TxnRecorder) History() (*History, error) {
	all, err := r.Events()
	if err != nil {
		return nil, err
	}
	l, err := models.NewLoader(models.Model(r.model()))
	l.Assume = true
	for i := range all {
		if err == nil {
			e := all[i].internal()
			err = l.Event(&e)
		}
	}
	if err != nil {
		return wrap(nil, err)
	}
	return wrap(l.History())
}

func (r *TxnRecorder) model() Model {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lists {
		return ModelAppend
	}
	return ModelKV
}

// Check returns nil if the transactions reached the level. A *Failure says that they did not, or
// that this is unknown. Any other error says that a value cannot be recorded, or that a checker is
// wrong.
func (r *TxnRecorder) Check(level Level) error {
	h, err := r.History()
	if err != nil {
		return err
	}
	return h.failure(level)
}
