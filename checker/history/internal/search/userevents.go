package search

import (
	"fmt"
	"math"

	"github.com/anishathalye/porcupine"
)

// FromPorcupineEvents implements history.FromPorcupineEvents.
func FromPorcupineEvents(model porcupine.Model, all []porcupine.Event) (*History, error) {
	ops := make([]porcupine.Operation, 0, len(all)/2)
	index := make(map[int]int, len(all)/2) // By the Id of an event: its operation.
	for at, e := range all {
		i, called := index[e.Id]
		switch {
		case e.Kind == porcupine.CallEvent && !called:
			index[e.Id] = len(ops)
			ops = append(ops, porcupine.Operation{
				ClientId: e.ClientId, Input: e.Value, Call: int64(at), Return: math.MaxInt64,
			})
		case !called:
			return nil, fmt.Errorf("history: event %d returns Id %d, which no earlier event calls: "+
				"list the events in real-time order", at, e.Id)
		case e.Kind == porcupine.CallEvent || ops[i].Return != math.MaxInt64:
			return nil, fmt.Errorf("history: event %d repeats Id %d of event %d: give each operation "+
				"its own Id", at, e.Id, ops[i].Call)
		default:
			ops[i].Output, ops[i].Return = e.Value, int64(at)
		}
	}
	model.Partition = nil // As in Porcupine, only PartitionEvent applies to events.
	if model.PartitionEvent == nil {
		return FromPorcupine(model, ops)
	}
	var parts [][]int
	for _, events := range model.PartitionEvent(all) {
		var part []int
		for _, e := range events {
			if e.Kind != porcupine.CallEvent {
				continue
			}
			i, known := index[e.Id]
			if !known {
				return nil, fmt.Errorf("history: the model's PartitionEvent returned a new or repeated "+
					"call with Id %d: return each event at most once, with its Id", e.Id)
			}
			delete(index, e.Id)
			part = append(part, i)
		}
		parts = append(parts, part)
	}
	return newUserHistory(model, ops, parts)
}
