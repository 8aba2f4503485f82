package models

import (
	"paxoscommit/checker/history/internal/events"
	"paxoscommit/checker/history/internal/search"
)

// mutex reads the operations of locks, one for each key. A client releases only what it holds.
//
//	acquire  null  ok: the process holds the lock now; fail: does not
//	release  null  ok: it held the lock, and no longer does
func (l *Loader) mutex(invoke, answer *events.Event) (search.Program, error) {
	if err := noArgument(invoke, answer); err != nil {
		return nil, err
	}
	cell := l.cell(invoke.Key)
	client := l.file.First(invoke.Process)
	holder := integer(int64(client))
	l.renumbered = l.renumbered || client != invoke.Process
	if invoke.F == "acquire" {
		return turns(cell, search.Unset, holder), repeats(invoke, answer)
	}
	return turns(cell, holder, search.Unset), repeats(invoke, answer)
}

// quickMutex looks for two processes that hold a lock at the same time. A process surely holds it
// from the return of its acquire to the call of its release. If a client has gone on without an
// answer, no client knows what it holds, and only a search tells.
func quickMutex(h *search.History, _ int) search.Result {
	if SourceOf(h).renumbered {
		return search.Result{Stuck: -1}
	}
	// By cell: the acquire of the process that holds it.
	holders := make([]*search.Operation, len(h.Opening))
	for _, m := range h.Moments {
		o := &h.Ops[m.Op]
		cell, acquire := o.Program[0].Cell, o.Program[0].Arg == search.Unset
		holder := holders[cell]
		switch {
		case acquire != m.IsReturn: // The other ends do not matter.
		case !acquire && (holder == nil || holder.Process != o.Process):
			if o.Open {
				continue // It never happened.
			}
			return quickResult(h, argument{"This process released a lock that it did not hold:", o})
		case !acquire:
			holders[cell] = nil
		case holder != nil:
			return quickResult(h, argument{
				"This process acquired the lock:", o,
				"while this process still held it:", holder,
			})
		default:
			holders[cell] = o
		}
	}
	return quickResult(h, nil)
}
