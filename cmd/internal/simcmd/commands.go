// Package simcmd implements the commands that run commit protocols in the deterministic simulator:
// fuzzing, minimization, replay, model checking and the comparisons between protocols.
package simcmd

import (
	"embed"

	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

//go:embed help
var helpFiles embed.FS

// Commands returns the commands of this package, for the given protocols.
func Commands(known Protocols) []*cobra.Command {
	commands := cli.WithHelp(helpFiles,
		newFuzzCommand(known), newMinimizeCommand(known), newReplayCommand(known),
		newShowCommand(known), newExploreCommand(known), newMergeCommand(known),
		newDrillCommand(known), newCostsCommand(known), newCensusCommand(known))
	cli.Complete(known.Completers(), commands...)
	return commands
}
