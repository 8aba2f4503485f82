package search

import (
	"context"
	"time" //nolint:depguard // People wait for a verdict in real time.

	"paxoscommit/checker/mc"
)

// OutOfTime is the reason of a verdict that was not found in time.
const OutOfTime = "the check timed out"

// Until returns the same history, which is judged, explained and drawn only until ctx is done. If
// there is no verdict by then, it is Unknown. This also holds if the Step of a porcupine.Model does
// not return: it then goes on in the background. A StepContext gets ctx.
func (h *History) Until(ctx context.Context) *History {
	other := *h
	other.ctx = ctx
	if h.User != nil && h.User.given.StepContext != nil {
		user := &User{Model: h.User.given, Ops: h.User.Ops, Open: h.User.Open, ctx: ctx}
		if user.FillDefaults() == nil { // It cannot fail here, because it has not failed before.
			other.User = user
		}
	}
	return &other
}

// InTimeOf returns the same history, which is judged only as long as another one.
func (h *History) InTimeOf(other *History) *History { return h.Until(other.ctx) }

// ended reports whether the time of a history is over.
func (h *History) ended() bool { return h.ctx != nil && h.ctx.Err() != nil }

// Within returns what work returns; ok is false if the time of the history ends before.
func Within[T any](h *History, work func() T) (result T, ok bool) {
	if h.ctx == nil || h.ctx.Done() == nil {
		return work(), true
	}
	done := make(chan T, 1)
	go func() { done <- work() }()
	select {
	case result = <-done:
		return result, true
	case <-h.ctx.Done():
	}
	select { // It may end by itself, with a better answer.
	case result = <-done:
		return result, true
	case <-time.After(graceTime): //nolint:forbidigo // People wait for a verdict in real time.
		return result, false
	}
}

// graceTime is how long a checker may take to notice that the time is over.
const graceTime = 100 * time.Millisecond

// InTime is the result of a judge, or Unknown if the time of the history ended.
func (h *History) InTime(judge func() Result) Result {
	r, ok := Within(h, judge)
	if !ok {
		r = Result{Stuck: -1}
	}
	if r.Verdict == mc.Unknown && h.ended() {
		r.Reason = OutOfTime
	}
	return r
}
