package cmd

import (
	"fmt"
	"strings"

	"paxoscommit/core"
)

// protocols are the protocols that the command knows.
type protocols []core.Protocol

// names lists the names.
func (known protocols) names(separator string) string {
	var names []string
	for _, p := range known {
		names = append(names, p.Name())
	}
	return strings.Join(names, separator)
}

// find returns the protocol of that name. The error lists the names there are.
func (known protocols) find(name string) (core.Protocol, error) {
	if p := core.Named(known, name); p != nil {
		return p, nil
	}
	return nil, fmt.Errorf("no protocol is called %q; there are %s", name, known.names(", "))
}

// only returns the protocol of that name as a list. Without a name it returns all.
func (known protocols) only(name string) (protocols, error) {
	if name == "" {
		return known, nil
	}
	p, err := known.find(name)
	if err != nil {
		return nil, err
	}
	return protocols{p}, nil
}
