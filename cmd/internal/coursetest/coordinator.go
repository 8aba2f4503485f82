package coursetest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"paxoscommit/checker"
)

// plan is the fault scenario of one transaction. One acceptor is down in each plan, unless two
// proposers are to share a number.
type plan struct {
	name    string // listed in the report if the plan was never completed
	refused bool   // the last participant votes no: insufficient funds
	rivals  bool   // a competing proposer acts between prepare and accept
	same    bool   // a competing proposer has prepared the same number at one acceptor
	leaves  bool   // the program must pause after phase 1, until recover_proposer
	kill    bool
	stale   string // the type of a response that arrives during the next proposal
}

// plans lists the transactions of a trial, most important first.
var plans = []plan{
	{name: "one of three acceptors down"},
	{name: "a stale promise", stale: "promise"},
	{name: "a stale accepted", stale: "accepted"},
	{name: "a stale rejected", stale: "rejected"},
	{name: "another proposer, which aborts", rivals: true},
	{name: "a participant that votes no", refused: true},
	{name: "a crash after prepare, and recover_proposer", leaves: true},
	{name: "two proposers with the same number", same: true},
	{name: "a kill, and recover_proposer", kill: true},
	{name: "a kill, and another proposer", kill: true, rivals: true},
}

// opening is what each account of the course has at the start.
const opening = 1000

// testCoordinator acts as a client that begins one transaction for each plan.
func testCoordinator(g *trial) error {
	if err := g.init("paxos_coord"); err != nil {
		return err
	}
	o := &peers{trial: g}
	for i, p := range plans {
		if i > 0 && g.isLong() || p.kill && !g.config.Restarts || p.stale != "" && !g.outside {
			continue
		}
		if err := o.runPlan(i, p); err != nil {
			return err
		}
	}
	return nil
}

// isLong reports whether a trial may skip its remaining plans: the test's time is over, and this
// trial has run for minutes. It never stops earlier, because on a busy machine all programs are
// slow, and only the later plans distinguish correct ones from incorrect ones.
func (g *trial) isLong() bool { return g.isOver() && time.Since(g.begun) > 3*time.Minute }

// runPlan runs one transaction.
func (o *peers) runPlan(i int, p plan) error {
	amount := 10 * (i + 1)
	if p.refused {
		amount = 999_999
	}
	fields := map[string]any{
		"participants": participants, "acceptors": acceptors,
		"operations": []map[string]any{{"transfer": amount, "from": "a", "to": "b"}},
	}
	if p.leaves {
		fields["crash_proposer_after"] = "prepare"
	}
	o.down = acceptors[o.rng.IntN(len(acceptors))]
	if p.same {
		o.down = ""
	}
	t := &txn{
		plan: p, said: map[bool][]string{}, rejected: map[string][]string{}, told: map[string]bool{},
		votes: map[string]string{}, instances: map[string]*instance{},
	}
	for _, name := range participants {
		t.instances[name] = newInstance()
	}
	if p.stale != "" {
		t.script = &staleScript{response: p.stale, late: o.up()[0], prompt: o.up()[1]}
	}
	o.report.Txns++
	t.begin, _ = o.send("c1", o.self, "paxos_commit_begin", fields)
	o.txns = append(o.txns, t)
	planned := true
	if p.leaves || p.kill {
		var err error
		if planned, err = o.interrupt(t); err != nil {
			return err
		}
	}
	err := o.finish(t)
	if text := t.script.remark(t, errors.Is(err, errViolated)); text != "" {
		o.remark(text)
	}
	if err != nil {
		return err
	}
	if planned && (t.met || !p.rivals && !p.same && p.stale == "") {
		o.planned[p.name] = true
	}
	switch {
	case t.said[true] != nil:
		o.report.Committed++
	case t.said[false] != nil:
		o.report.Aborted++
	}
	return nil
}

// interrupt kills the program during its transaction, or lets it pause. It reports whether the
// transaction was still undecided.
func (o *peers) interrupt(t *txn) (bool, error) {
	lines := 1 + o.rng.IntN(20)
	if t.leaves {
		lines = maxQueue
	}
	if err := o.listen(t, lines, o.grace()); err != nil {
		return false, err
	}
	left := len(t.said) == 0
	t.trouble = ", also after recover_proposer"
	if t.kill {
		t.trouble = ", in which it was killed, also after recover_proposer"
		o.killed = true
		o.program.kill()
		if err := o.listen(t, maxQueue, o.timeout()); err != nil { // its output before the kill
			return false, err
		}
		o.asked = nil
		for _, i := range t.instances {
			i.before = i.newest
		}
		if err := o.restart(); err != nil {
			return false, err
		}
	}
	if !o.inside && t.kill && t.rivals && !t.met {
		t.met = true
		t.instances[participants[0]].rival(append([]string{o.down}, o.up()[0]))
	}
	o.send("c2", o.self, "recover_proposer", nil)
	return left, nil
}

// up returns the acceptors that answer.
func (o *peers) up() []string {
	return slices.DeleteFunc(slices.Clone(acceptors), func(a string) bool { return a == o.down })
}

// finish waits for a transaction to complete.
func (o *peers) finish(t *txn) error {
	if err := o.listen(t, maxQueue, 0); err != nil {
		return err
	}
	switch {
	case len(t.said) > 0:
		if p := o.waits(t); p != "" {
			return o.silent("do_commit or do_abort of %s to %s%s", t.id, p, t.trouble)
		}
		return nil
	case t.answered == "" && t.kill:
		return nil // it was killed before it read the request
	case t.answered == "":
		return o.silent("an answer to paxos_commit_begin")
	case t.kill && !o.outside:
		o.remark("after a kill it does not report the outcome of a transaction that it had begun")
		return nil
	}
	return o.silent("%s%s", o.missing(t), t.trouble)
}

// waits returns a prepared participant that has not received the outcome, although others have.
func (o *peers) waits(t *txn) string {
	for _, p := range participants {
		if o.outside && len(t.said) > 0 && t.votes[p] == "can_commit_yes" && !t.told[p] {
			return p
		}
	}
	return ""
}

// missing describes the next message that the program must send.
func (o *peers) missing(t *txn) string {
	const outcome = `do_commit or do_abort to the participants, or an "outcome" of "committed" or ` +
		`"aborted" to the client`
	if !o.outside {
		return fmt.Sprintf("the progress of %s: can_commit to the participants, %s", t.id, outcome)
	}
	for _, p := range participants {
		if t.votes[p] == "" {
			return fmt.Sprintf("can_commit of %s to %s", t.id, p)
		}
	}
	for _, p := range participants {
		if next := t.instances[p].next(p); next != "" {
			o.report.Earlier = t.rejected[p]
			return fmt.Sprintf("%s, in %s", next, t.id)
		}
	}
	return fmt.Sprintf("the outcome of %s, now that a majority has accepted a value for each "+
		"participant: %s", t.id, outcome)
}

// listen processes the program's output, and responds for its peers. It returns when the program
// has written the given number of lines, or has been silent for wait. If wait is 0, the timeout
// depends on the transaction's progress; see readTimeout.
func (o *peers) listen(t *txn, lines int, wait time.Duration) error {
	greeting := 0
	if len(o.txns) == 1 {
		greeting = o.sendProbe()
	}
	// The deadline also stops a program that never stops writing.
	for end := time.Now().Add(20 * o.timeout()); lines > 0 && time.Now().Before(end); {
		q, when := o.next()
		h, err := o.receive(o.readTimeout(t, q, when, wait, greeting))
		switch {
		case err != nil:
			return err
		case h == nil && q == nil && len(t.said) == 0 && t.script.isHolding():
			// A correct program may wait for a quorum of responses before it retries.
			t.script.release()
			t.script = nil
			continue
		case h == nil && q == nil:
			return nil
		case h == nil && !o.killed:
			o.answer(q)
			continue
		case h == nil:
			return nil
		}
		lines--
		if h.answers(greeting) {
			greeting = -1
		}
		if err := o.line(h); err != nil {
			return err
		}
	}
	return nil
}

// readTimeout returns how long to wait for the program's next line.
func (o *peers) readTimeout(
	t *txn, q *peerRequest, when urgency, wait time.Duration, greeting int,
) time.Duration {
	switch {
	case o.killed:
		return o.timeout() // its output closes immediately
	case q != nil && !o.outside:
		return o.grace() // it may simulate its peers itself
	case q != nil && when == now:
		return 0
	case q != nil && when == withheld:
		return time.Until(q.txn.script.deadline)
	case q != nil:
		return o.settleTime()
	case len(t.said) > 0 && (o.inside || len(t.told) == len(participants)):
		return o.settleTime()
	case len(t.said) > 0 && o.waits(t) == "", t.answered == "" && greeting < 0,
		t.kill && o.inside && wait == 0:
		return o.grace()
	case wait > 0:
		return wait
	}
	return o.timeout()
}

// line handles a line of the program.
func (o *peers) line(h *message) error {
	for _, t := range o.txns {
		if !h.answers(t.begin) || h.Type == "error" && t != o.txns[0] {
			continue
		}
		if h.Type == "error" {
			return o.silent("paxos_commit_begin_ok, and received an error")
		}
		o.markImplemented()
		for _, other := range o.txns {
			if other != t && h.TxnID != "" && other.id == h.TxnID {
				return o.contradicts([]string{other.answered}, checker.Contract,
					"it used the ID %s for two transactions: keep the transaction counter on disk", h.TxnID)
			}
		}
		t.answered, t.id = h.text, h.TxnID
	}
	if err := o.outcome(h); err != nil {
		return err
	}
	return o.take(h)
}

// outcome handles a line that may announce an outcome.
func (o *peers) outcome(h *message) error {
	committed := false
	switch {
	case slices.Contains([]string{"do_commit", "have_committed"}, h.Type), h.Outcome == "committed":
		committed = true
	case slices.Contains([]string{"do_abort", "have_aborted"}, h.Type), h.Outcome == "aborted":
		// committed stays false.
	default:
		return nil
	}
	o.markImplemented()
	t := o.txn(h)
	if other := t.said[!committed]; other != nil {
		return o.contradicts(other, checker.Consistency,
			"%s sent %s %s, but the transaction has the opposite outcome", h.src, h.dest, h.Type)
	}
	t.said[committed] = []string{h.text}
	if slices.Contains(participants, h.dest) {
		t.told[h.dest] = true
	}
	if committed && t.refused && !o.outside {
		return o.violation(checker.Validity, "it committed a transfer of 999999, but each account has %d",
			opening)
	}
	if o.outside {
		return o.follows(t, h, committed)
	}
	return nil
}

// follows checks that an outcome is justified by the responses that the program has received.
func (o *peers) follows(t *txn, h *message, committed bool) error {
	if !committed && (t.no || len(t.votes) == 0) {
		return nil // no proposer can commit it
	}
	for _, p := range participants {
		switch known := t.instances[p].knows(); {
		case !committed && known == "abort":
			return nil
		case committed && known != "commit":
			return o.violation(checker.Validity, "it sent %s to %s before it knew that a majority had "+
				"accepted \"commit\" for %s", h.Type, h.dest, p)
		}
	}
	if committed {
		return nil
	}
	return o.violation(checker.Consistency, "it sent %s to %s, but no participant voted no, and it "+
		"does not know that a majority has accepted \"abort\" for one: another proposer may "+
		"commit", h.Type, h.dest)
}
