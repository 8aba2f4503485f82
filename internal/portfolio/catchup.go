package main

import (
	"fmt"
	"slices"

	"paxoscommit/core"
)

// catchUpChecked adds an invariant: whichever acceptor were replaced now, catch-up would tell it
// only outcomes that agree with all others. Catch-up reads several nodes, so it is no step of a
// model.
type catchUpChecked struct {
	core.Protocol
	layout *core.Layout
}

func (p catchUpChecked) Unwrap() core.Protocol { return p.Protocol }

func (p catchUpChecked) Invariant(machines []core.Machine) error {
	if slices.Contains(machines, nil) {
		return nil // catch-up would wait for the restart
	}
	var told []core.Message
	for id := range uint8(p.layout.Acceptors) {
		acc := core.Role{Kind: core.Acceptor, ID: id + 1}
		n := p.layout.NodeOf(acc)
		others := slices.Concat(machines[:n-1], machines[n:])
		told = append(told, p.Protocol.(core.Heir).Inherit(p.layout, acc, others)...)
	}
	if len(told) == 0 {
		return nil
	}
	known := knownOutcomes(machines)
	for _, m := range told {
		outcome := core.Committed.String()
		if m.Type == core.MsgAbort {
			outcome = core.Aborted.String()
		}
		if f, ok := known[m.Tx]; ok && f.Value != outcome {
			return fmt.Errorf("a replacement would be told %v, but %v has %s", m, f.Role, f.Value)
		}
		known[m.Tx] = core.Fact{Role: m.To, Value: outcome}
	}
	return nil
}

func knownOutcomes(machines []core.Machine) map[core.TxID]core.Fact {
	known := map[core.TxID]core.Fact{}
	for _, m := range machines {
		for _, f := range m.(core.Describer).Describe() {
			if f.Name == "outcome" && f.Value != "" {
				known[f.Tx] = f
			}
		}
	}
	return known
}
