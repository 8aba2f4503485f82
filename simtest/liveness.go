package simtest

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// A failed operation is always linearizable, so a system that is down forever satisfies the model.
// The recovery phase checks liveness. After the last fault has healed:
//
//  1. Every process stays up.
//  2. Every client that has called Do completes a new operation successfully.
//  3. No operation keeps failing while others succeed, even for a single key.
//
// Client.Next continues until conditions 2 and 3 hold, or until recoveryTimeout. Operations in
// Options.MayFail are exempt. A minimized plan lists its requests, so only condition 1 applies to
// it.

const (
	// stableUptime is how long a process must have run before the run may end.
	stableUptime = 5 * time.Second
	// minFailures is how often an operation must fail to violate condition 3, unless its failures take
	// half of recoveryTimeout. For a rare operation the result is unknown.
	minFailures = 10

	mayFailRemedy = "if it is meant to fail, list it in Options.MayFail"
)

// recoveryTimeout is how long a system has to recover, and how long a request may take.
func (w *World) recoveryTimeout() time.Duration { return time.Minute + w.options.Length }

// healed returns when the recovery phase begins. It is final only after Options.Length.
func (w *World) healed() time.Duration { return max(w.sim.Healed(), w.options.Length) }

// process is the state of a process across its incarnations.
type process struct {
	name              string
	isUp              bool // false after main has returned without a crash
	startedAt, exitAt time.Duration
	exitErr           error
}

func (w *World) started(p *process, life int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.isUp, p.startedAt = true, w.sim.Since()
	if life > 1 {
		w.verdict.Restarts++
		w.log(hostRecord, p.name, fmt.Sprintf("restarts (incarnation %d)", life))
	}
}

// logDataLoss records what the previous crash of a host did to its disk.
func (w *World) logDataLoss(host string, lines []string) {
	const shown = 20
	for _, line := range lines[:min(len(lines), shown)] {
		w.log(lossRecord, host, "the crash "+line)
	}
	if len(lines) > shown {
		w.log(lossRecord, host, "the crash lost "+count(len(lines)-shown, "more change"))
	}
}

func (w *World) exited(p *process, err error) {
	w.log(hostRecord, p.name, fmt.Sprintf("exits: %.200v", err))
	w.mu.Lock()
	w.verdict.Exits++
	p.isUp, p.exitAt, p.exitErr = false, w.sim.Since(), err
	w.mu.Unlock()
	if len(w.plan.faults) == 0 {
		w.fail(ruleExit, "%s exited without any fault: its main returned %v\nIt must block until its "+
			"context is done, and retry if another process is not up yet.", p.name, err)
	}
}

// progress tracks the results of a client, or of an operation across all clients.
type progress struct {
	tally
	lastSuccess time.Duration      // when the latest successful call began
	failures    [][2]time.Duration // begin and end of the calls that failed since the last success
	lastEnd     time.Duration
	lastErr     error
}

func (p *progress) complete(began, ended time.Duration, err error) {
	p.lastEnd, p.lastErr = ended, err
	if err != nil {
		p.failures = append(p.failures, [2]time.Duration{began, ended})
		return
	}
	p.Successes++
	p.lastSuccess, p.failures = max(p.lastSuccess, began), nil
}

// failuresSince counts the calls that have failed since the given time, and sums their durations,
// if none has succeeded since then.
func (p *progress) failuresSince(t time.Duration) (n int, spent time.Duration) {
	for _, call := range p.failures {
		if call[0] >= t && p.lastSuccess < t {
			n, spent = n+1, spent+call[1]-call[0]
		}
	}
	return n, spent
}

// needsRecovery reports whether a client must send another request. The caller holds mu.
func (w *World) needsRecovery(c *Client) bool {
	healed := w.healed()
	if c.progress.Calls == 0 || w.sim.Since() > healed+w.recoveryTimeout() {
		return false
	}
	for name := range c.operations {
		p := w.operations[name]
		if n, _ := p.failuresSince(healed); n > 0 || p.Successes == 0 && name.key == "" {
			return true
		}
	}
	return c.progress.lastSuccess < healed
}

// awaitRecovery waits until the system has recovered, and fails the run if it does not.
func (w *World) awaitRecovery() {
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		w.busy.Wait()
	}()
	for w.sim.Since() <= w.healed() {
		time.Sleep(w.healed() - w.sim.Since() + time.Millisecond) // for the last restart
	}
	select {
	case <-returned:
	case <-time.After(2 * w.recoveryTimeout()):
		w.fail(ruleRequestsEnd, "%v after the last fault healed, %s",
			2*w.recoveryTimeout(), w.stuckClients())
	}
	for !w.areProcessesStable() {
		time.Sleep(time.Second)
	}
	if w.plan.only == nil {
		if rule, text := w.checkProgress(); rule != "" {
			w.fail(rule, "%s", text)
		}
	}
}

// areProcessesStable reports whether the run can end. A process that exited without an injected
// crash is watched until recoveryTimeout, and must not exit in the second half of that time.
func (w *World) areProcessesStable() bool {
	now, healed := w.sim.Since(), w.healed()
	w.mu.Lock()
	defer w.mu.Unlock()
	isStable := true
	for _, p := range w.processes {
		switch {
		case w.verdict.Rule != "":
			return true
		case p.exitAt > healed+w.recoveryTimeout()/2:
			w.failLocked(ruleProcessesRecover, fmt.Sprintf("%s did not recover: %v after the last fault "+
				"healed, it still exits: %v", p.name, (p.exitAt-healed).Round(time.Second), p.exitErr))
			return true
		case !p.isUp, now < p.startedAt+stableUptime,
			p.exitAt > healed && now < healed+w.recoveryTimeout():
			isStable = false
		}
	}
	return isStable
}

// checkProgress returns the rule that the clients' results violate, if any.
func (w *World) checkProgress() (rule, text string) {
	healed, isFaultFree := w.healed(), len(w.plan.faults) == 0
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.clients {
		switch p := &c.progress; {
		case p.Calls == 0, p.lastSuccess >= healed: // the client is idle, or has recovered
		case p.Successes == 0 && isFaultFree:
			return ruleSetup, fmt.Sprintf("every operation of %s failed without any fault: %v\n%s",
				c.Name, p.lastErr, w.addressRemedy())
		case c.sawEnd && (p.lastErr != nil && p.lastEnd >= healed || c.lastDial >= healed):
			return ruleClientsRecover, fmt.Sprintf("%s did not recover: no operation succeeded in the "+
				"%v after the last fault healed. The last error: %v", c.Name, w.recoveryTimeout(), p.lastErr)
		case p.lastErr != nil:
			return ruleSetup, fmt.Sprintf("%s stopped after a failed operation, so its recovery cannot "+
				"be checked: %v\nCall Do until Next returns false.", c.Name, p.lastErr)
		default:
			w.verdict.IsRecoveryUnknown = true
		}
	}
	byText := func(a, b operation) int { return strings.Compare(a.String(), b.String()) }
	for _, name := range slices.SortedFunc(maps.Keys(w.operations), byText) {
		p := w.operations[name]
		switch failures, spent := p.failuresSince(healed); {
		case slices.Contains(w.options.MayFail, name.name): // the options exempt this operation
		case p.Successes == 0 && isFaultFree && (name.key == "" || p.Calls >= minFailures):
			return ruleSetup, fmt.Sprintf("operation %q failed in all %d calls without any fault: %v\n%s",
				name, p.Calls, p.lastErr, w.addressRemedy())
		case w.sim.Since() > healed+w.recoveryTimeout() &&
			(failures >= minFailures || spent > w.recoveryTimeout()/2):
			return ruleClientsRecover, fmt.Sprintf("operation %q did not recover: all %d calls failed "+
				"after the last fault healed. The last error: %v", name, failures, p.lastErr)
		case failures > 0:
			w.verdict.IsRecoveryUnknown = true
		}
	}
	return "", ""
}

// stuckClients describes the clients that have not returned.
func (w *World) stuckClients() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var all []string
	for _, c := range w.clients {
		switch {
		case c.returned: // it is not stuck
		case c.round == 0 || c.sawEnd:
			all = append(all, c.Name+" is still running: it must call Next, and return when that is false")
		default:
			all = append(all, fmt.Sprintf("%s is still blocked in request #%d", c.Name, c.round))
		}
	}
	return strings.Join(all, ", ")
}

// staleDialerHint names a likely cause of a liveness failure that real processes would not have, or
// returns "". The caller holds mu.
func (w *World) staleDialerHint(rule string) string {
	h, liveness := w.staleDialer, []string{ruleClientsRecover, ruleProcessesRecover, ruleRequestsEnd}
	if h == nil || !slices.Contains(liveness, rule) {
		return ""
	}
	return fmt.Sprintf("\nThis may not be a bug: the dialer of %s's crashed incarnation %d was still "+
		"in use at %v.\nLook for a client or a connection pool in a package variable, and create it in "+
		"the process.", h.Name, h.Life, h.lastDial.Round(time.Second))
}

// addressRemedy is the advice for an operation that never succeeds. The caller holds mu.
func (w *World) addressRemedy() string {
	remedy := "Check its address; " + mayFailRemedy + "."
	if w.loopbackDialer != "" {
		remedy += "\n" + w.loopbackDialer + " dialed itself, because each host has its own loopback. " +
			"Start the server in a World.Process, and dial its name."
	}
	if !w.options.RedirectNet {
		remedy += "\nIf the service calls net.Dial or net.Listen itself, set Options.RedirectNet."
	}
	return remedy
}
