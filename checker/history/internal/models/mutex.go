package models

import (
	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// mutex translates operations on locks, one for each key. A client may release only what it holds.
//
//	acquire  null  ok: the process now holds the lock; fail: it does not
//	release  null  ok: it held the lock, and no longer does
func (l *Loader) mutex(invoke, result *events.Event) (search.Program, error) {
	if err := noArgument(invoke, result); err != nil {
		return nil, err
	}
	cell := l.cell(invoke.Key)
	client := l.file.First(invoke.Process)
	holder := integer(int64(client))
	l.renumbered = l.renumbered || client != invoke.Process
	if invoke.F == "acquire" {
		return casProgram(cell, search.Unset, holder), checkEchoedValue(invoke, result)
	}
	return casProgram(cell, holder, search.Unset), checkEchoedValue(invoke, result)
}

// mutexMonitor looks for two processes that hold a lock at the same time. A process definitely
// holds it from the response of its acquire to the invocation of its release. If a client was
// renumbered after an indeterminate operation, ownership is uncertain, and only a search can
// decide.
func mutexMonitor(h *search.History, _ int) search.Result {
	if SourceOf(h).renumbered {
		return search.Result{Stuck: -1}
	}
	// By cell: the acquire of the process that holds it.
	holders := make([]*search.Operation, len(h.Initial))
	for _, m := range h.Endpoints {
		o := &h.Ops[m.Op]
		cell, acquire := o.Program[0].Cell, isAcquire(o)
		holder := holders[cell]
		switch {
		case acquire != m.IsReturn: // The other endpoints do not matter.
		case !acquire && (holder == nil || holder.Process != o.Process):
			if o.Open {
				continue // Assume that it never took effect.
			}
			return monitorResult(h, explanation{"This process released a lock that it did not hold:", o})
		case !acquire:
			holders[cell] = nil
		case holder != nil:
			return monitorResult(h, explanation{
				"This process acquired the lock:", o,
				"while this process still held it:", holder,
			})
		default:
			holders[cell] = o
		}
	}
	return monitorResult(h, nil)
}
