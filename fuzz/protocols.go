package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/replicated"
	"paxoscommit/core/threephase"
	"paxoscommit/core/twophase"
)

// Protocols returns the protocols of this module. A new protocol is registered here, and nowhere
// else: the commands and the tests follow. docs/learn/protocols.md has a row for each, and
// cmd/internal/simcmd/costs_formulas.go has its published costs.
func Protocols() []core.Protocol {
	return []core.Protocol{
		paxoscommit.Protocol{},
		paxoscommit.Protocol{Faster: true},
		replicated.Protocol{},
		twophase.Protocol{},
		threephase.Protocol{},
		threephase.Protocol{Rules: threephase.Course},
		threephase.Protocol{Rules: threephase.Timeouts},
		lastresource.Protocol{},
	}
}
