// Package servercmd implements the commands that run and query the decision servers of Paxos Commit
// mode: serve, status and outcome. It is production code, and links no test tooling.
//
// Not for users: only this project's programs need it, and it may change.
package servercmd

import (
	"embed"

	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

//go:embed help
var helpFiles embed.FS

// Commands returns the commands of this package.
func Commands() []*cobra.Command {
	return cli.WithHelp(helpFiles, newServeCommand(), newStatusCommand(), newOutcomeCommand())
}
