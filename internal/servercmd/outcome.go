package servercmd

import (
	"fmt"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/link"

	"github.com/spf13/cobra"
)

func newOutcomeCommand() *cobra.Command {
	f := queryFlags{}
	cmd := &cobra.Command{
		Use:     "outcome ID",
		Short:   "Ask servers what became of a transaction",
		Example: "  paxoscommit outcome --servers 127.0.0.1:7501,127.0.0.1:7502,127.0.0.1:7503 ID",
		Args:    cli.Args("the id of a transaction", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			tx, _, err := link.ParseID(args[0])
			if err != nil {
				return err
			}
			if link.Source(tx)>>27 == 1 { // as package txn makes them without servers
				return fmt.Errorf("no server knows %s: it was begun without servers, so its databases know. "+
					"Call Client.Outcome in a service; doubts shows it while it is in doubt", args[0])
			}
			if err := f.check(cmd.Flags()); err != nil {
				return err
			}
			all := f.query(cmd.Context(), args[0])
			outcome := combinedOutcome(all)
			if outcome == link.BecameUnknown {
				writeReasons(cmd.ErrOrStderr(), all)
			}
			if f.json {
				err = cli.WriteJSON(cmd.OutOrStdout(), map[string]any{
					"id": args[0], "outcome": outcome, "servers": all,
				})
			} else {
				_, err = fmt.Fprintln(cmd.OutOrStdout(), outcome)
			}
			if err == nil && outcome != link.BecameCommitted && outcome != link.BecameAborted {
				err = cli.Exit(cli.ExitUnknown, nil)
			}
			return err
		},
	}
	f.add(cmd)
	return cmd
}

// combinedOutcome returns what the servers know together.
func combinedOutcome(all []response) link.Became {
	var outcomes []link.Became
	for _, a := range all {
		if a.Status != nil && a.Became != "" { // one that does not take part yet says nothing
			outcomes = append(outcomes, a.Became)
		}
	}
	return link.Together(len(all), outcomes)
}
