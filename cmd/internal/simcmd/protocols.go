package simcmd

import (
	"fmt"
	"strings"

	"paxoscommit/core"
)

// Protocols are the protocols that the command knows.
type Protocols []core.Protocol

// Names lists the names.
func (known Protocols) Names(separator string) string {
	var names []string
	for _, p := range known {
		names = append(names, p.Name())
	}
	return strings.Join(names, separator)
}

// Find returns the protocol of that name. The error lists the names there are.
func (known Protocols) Find(name string) (core.Protocol, error) {
	if p := core.Named(known, name); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("no protocol is called %q; there are %s", name, known.Names(", "))
}

// only returns the protocol of that name as a list. Without a name it returns all.
func (known Protocols) only(name string) (Protocols, error) {
	if name == "" {
		return known, nil
	}
	p, err := known.Find(name)
	if err != nil {
		return nil, err
	}
	return Protocols{p}, nil
}
