package keytest

import (
	"fmt"

	"paxoscommit/core"
)

// Accounts returns the two encodings of a role's state: its key and its human-readable description.
func Accounts() map[string]func(core.Part) string {
	return map[string]func(core.Part) string{
		"key":   func(p core.Part) string { return string(p.Describe(core.Fields{}).Key()) },
		"words": func(p core.Part) string { return fmt.Sprint(core.Words(core.Role{}, p)) },
	}
}
