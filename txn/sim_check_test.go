package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"paxoscommit/checker"
	"paxoscommit/checker/history"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/anishathalye/porcupine"
)

// simVerdict is the first property that a run has violated, if any.
type simVerdict struct {
	rule, text  string
	reported    map[string]bool // IDs that no server knows
	lost        map[string]bool // IDs of committed transactions with a branch reported lost
	falseAlarms []string        // XID prefixes of those among them whose branch is not lost
	slowest     time.Duration   // commits without faults
	record      history.Recorder
	clients     int
	trace       simTrace
}

func (r *simRun) fail(rule, format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rule == "" {
		r.rule, r.text = rule, fmt.Sprintf(format, args...)
	}
}

// simOp is what a client does with a row: it changes it from one value to another, or reads it.
type simOp struct {
	row      int
	from, to int // to is 0 for a read
}

// simModel models each row as a register, unless a database has lost a branch that wrote it.
func simModel(isLost func(row int) bool) porcupine.Model {
	return porcupine.Model{
		Partition: func(all []porcupine.Operation) (parts [][]porcupine.Operation) {
			rows := map[int][]porcupine.Operation{}
			for _, op := range all {
				if row := op.Input.(simOp).row; !isLost(row) {
					rows[row] = append(rows[row], op)
				}
			}
			for _, part := range rows {
				parts = append(parts, part)
			}
			return parts
		},
		Init: func() any { return 0 },
		Step: func(state, in, out any) (bool, any) {
			op, v := in.(simOp), state.(int)
			switch {
			case out == "aborted":
				return true, v
			case op.to == 0:
				return out == nil || out == v, v
			}
			return v == op.from, op.to
		},
		DescribeOperation: func(in, out any) string {
			op := in.(simOp)
			if op.to == 0 {
				return fmt.Sprintf("read row %d -> %v", op.row, out)
			}
			return fmt.Sprintf("change row %d from %d to %d -> %v", op.row, op.from, op.to, out)
		},
	}
}

// simID returns the transaction ID in the prefix of an XID.
func simID(name string) string { return name[len("px1_sim_"):] }

// needsOperator reports whether a transaction needs heuristic completion: a restored database has
// its branch again, and the last resource has lost its record. Servers retain every outcome here.
func (r *simRun) needsOperator(id string) bool {
	wasRestored := r.dbs[0].wasRestored || r.dbs[1].wasRestored
	return r.reported[simID(id)] && wasRestored && !isPaxosID(simID(id))
}

// isPaxosID reports whether a transaction used Paxos Commit mode.
func isPaxosID(id string) bool {
	tx, _, err := link.ParseID(id)
	return err == nil && !xid.IsLastResource(tx)
}

// hasLost reports whether a database has lost a write to a row.
func (r *simRun) hasLost(row int) bool {
	for _, d := range r.dbs {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.lost[row] {
			return true
		}
	}
	return false
}

// isOrphan reports whether the service that prepared a transaction has crashed. Other clients
// cannot know of a lost branch unless they have seen it prepared.
func (r *simRun) isOrphan(id string) bool {
	for _, d := range r.dbs {
		if p := d.preparedBy[id]; p != nil && p.hasCrashed {
			return true
		}
	}
	return false
}

// checkLostBranch checks a branch that a database has lost. If the other one has committed, the
// service that prepared it must report the loss, unless it has crashed.
func (r *simRun) checkLostBranch(id string, states [2]string) bool {
	i := slices.Index(states[:], "lost")
	isReported := r.lost[simID(id)]
	switch {
	case isReported && (i < 0 || states[1-i] == "rolled back") && !r.isOrphan(id) &&
		r.dbs[0].timeline+r.dbs[1].timeline == 0:
		r.fail("no false alarm", "%s is reported lost, but it is %q", id, states)
	case isReported && i < 0: // after a failover a client cannot always tell
		r.noteFalseAlarm(id)
		return false
	case i < 0:
		return false
	case isReported:
		r.count("lost")
	case states[1-i] == "committed" && !r.isOrphan(id):
		r.fail("lost branches are reported", "%s is %q, and no service reports it", id, states)
	}
	return true
}

// noteFalseAlarm counts the orphans of one crash once. A service can crash with any number of
// commits of which it has not notified the servers, and each is then reported as maybe lost
// (docs/transactions/failures.md#lost-branches).
func (r *simRun) noteFalseAlarm(id string) {
	preparedBy := r.dbs[r.postgres()].preparedBy
	isOfSameProcess := func(other string) bool { return preparedBy[other] == preparedBy[id] }
	if !r.isOrphan(id) || !slices.ContainsFunc(r.falseAlarms, isOfSameProcess) {
		r.count("false alarm")
	}
	r.falseAlarms = append(r.falseAlarms, id)
}

// checkFinalState checks the databases and the clients' history at the end of a run.
func (r *simRun) checkFinalState() {
	if r.rule != "" {
		return
	}
	if err := r.trace.validate(r.counts); err != nil {
		r.fail("trace validation", "%v", err)
	}
	a, b := r.dbs[0], r.dbs[1]
	for _, d := range r.dbs {
		if d.misuse != nil {
			r.fail("no misuse of a database", "%v", d.misuse)
		}
	}
	outcomes := map[string][2]string{}
	for i, d := range r.dbs {
		for name, states := range d.used {
			id := name[:strings.LastIndexByte(name, '_')]
			both := outcomes[id]
			both[i] = states
			outcomes[id] = both
		}
	}
	for id, states := range outcomes {
		if tx, members, err := link.ParseID(simID(id)); err == nil && xid.IsLastResource(tx) &&
			members == 3 {
			states[1] = b.decision(tx) // it has not prepared
		}
		both := strings.HasSuffix(id, "_3") // its participants
		if r.needsOperator(id) {
			r.count("needs an operator")
			continue
		}
		if r.checkLostBranch(id, states) {
			continue
		}
		if both && (states[0] == "committed") != (states[1] == "committed") {
			r.fail("atomicity", "%s is %q in db1, and %q in db2", id, states[0], states[1])
		}
	}
	for row := range simRows {
		// Skip rows that are lost, or locked by transactions that need an operator.
		if a.locks[row] != nil || b.locks[row] != nil || r.hasLost(row) {
			continue
		}
		if a.rows[row] != b.rows[row] {
			r.fail("atomicity", "row %d is %d in db1 and %d in db2", row, a.rows[row], b.rows[row])
		}
		r.record.Call(0, simOp{row: row}).Return(a.rows[row])
	}
	for row := range simRows {
		for _, own := range [...]struct {
			d   *simDB
			row int
		}{{a, firstRow(row)}, {b, secondRow(row)}} {
			if own.d.locks[own.row] == nil {
				r.record.Call(0, simOp{row: own.row}).Return(own.d.rows[own.row])
			}
		}
	}
	var f *history.Failure
	if err := r.record.Check(simModel(r.hasLost)); errors.As(err, &f) && f.Verdict == checker.Unknown {
		r.count("linearizability unknown")
	} else if err != nil {
		r.fail("linearizability", "%v", err)
	}
}

// simReports collects from the logs the branches that need an operator, because no server knows
// their outcome, and the lost branches. Without faults, no client may recover a transaction that
// another one is just committing.
type simReports struct {
	slog.Handler
	run *simRun
}

func (s simReports) Enabled(context.Context, slog.Level) bool { return true }

func (s simReports) WithAttrs(all []slog.Attr) slog.Handler {
	return simReports{s.Handler.WithAttrs(all), s.run}
}

func (s simReports) Handle(ctx context.Context, r slog.Record) error {
	var tx string
	var cause error
	r.Attrs(func(a slog.Attr) bool {
		switch v := a.Value.Any().(type) {
		case string:
			if a.Key == "tx" {
				tx = v
			}
		case error:
			cause = v
		}
		return true
	})
	s.run.mu.Lock()
	var unknown *UnknownError
	switch {
	case errors.Is(cause, ErrForgotten),
		// The lost data directory might have had it.
		errors.As(cause, &unknown) && s.run.wiped() != "":
		s.run.reported[tx] = true
	case errors.Is(cause, rm.ErrMaybeLost):
		s.run.lost[tx] = true
	}
	if r.Message == "recovery committed in-doubt transactions" {
		s.run.counts["recovered in Open"]++
	}
	needsOperator := s.run.reported[tx]
	s.run.mu.Unlock()
	if r.Message == "recovering in-doubt branch" && s.run.isFaultFree() && !needsOperator {
		s.run.fail("no recovery without faults", "%s is recovered although its client is healthy", tx)
	}
	if !s.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return s.Handler.Handle(ctx, r)
}

func (r *simRun) isFaultFree() bool {
	select {
	case <-r.faultFree:
		return true
	default:
		return false
	}
}

// unreported returns the branches that stay prepared without a log message. In Paxos Commit mode
// none may stay.
func (r *simRun) unreported() (left string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.dbs {
		d.mu.Lock()
		for name := range d.prepared {
			id := simID(name[:strings.LastIndexByte(name, '_')])
			if !r.reported[id] || isPaxosID(id) {
				left += " " + name
			}
		}
		d.mu.Unlock()
	}
	return left
}
