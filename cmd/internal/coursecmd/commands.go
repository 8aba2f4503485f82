// Package coursecmd implements the commands that run protocols as real processes: node, which
// speaks JSON lines, and cluster, which injects faults into such nodes or into a student's program.
package coursecmd

import (
	"embed"
	"slices"

	"paxoscommit/cmd/internal/coursetest"
	"paxoscommit/cmd/internal/simcmd"
	"paxoscommit/core"
	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

//go:embed help
var helpFiles embed.FS

// Commands returns the commands of this package, for the given protocols.
func Commands(known simcmd.Protocols) []*cobra.Command {
	commands := cli.WithHelp(helpFiles, newNodeCommand(known), newClusterCommand(known))
	completers := known.Completers()
	all := completers["protocol"]
	completers["protocol"] = func(cmd *cobra.Command, typed string) []string {
		course, _ := cmd.Flags().GetBool("course")
		return slices.DeleteFunc(all(cmd, typed), func(name string) bool {
			return checkSupported(core.Named(known, name), course) != nil
		})
	}
	completers["role"] = cli.CommaList(cli.OneOf(coursetest.RoleNames()...))
	cli.Complete(completers, commands...)
	return commands
}
