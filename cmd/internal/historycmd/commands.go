// Package historycmd implements the history command, which checks a recorded history for
// linearizability or for a transaction isolation level.
package historycmd

import (
	"embed"
	"strings"

	"paxoscommit/checker/history"
	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

//go:embed help
var helpFiles embed.FS

// Commands returns the commands of this package.
func Commands() []*cobra.Command {
	commands := cli.WithHelp(helpFiles, newHistoryCommand())
	cli.Complete(map[string]cli.Completer{
		"model": cli.OneOf(cli.Strings(history.Models()...)...),
		"level": cli.OneOf(levelNames()...),
		"nil":   cli.OneOf("absent", "unknown"),
	}, commands...)
	return commands
}

// levelNames returns the isolation levels with hyphens, so that they need no quotes.
func levelNames() []string {
	names := cli.Strings(history.StrictSerializable, history.Serializable, history.SnapshotIsolation,
		history.ReadCommitted)
	for i, name := range names {
		names[i] = strings.ReplaceAll(name, " ", "-")
	}
	return names
}
