package fuzz

import (
	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/core/replicated"
	"paxoscommit/core/threephase"
	"paxoscommit/core/twophase"
)

// Protocols returns the built-in protocols. This is the only place to register a new one: the
// commands and tests use this list. Each also needs a row in docs/learn/protocols.md, and its cost
// formula from the literature for the costs command.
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
