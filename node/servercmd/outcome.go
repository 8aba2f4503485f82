package servercmd

import (
	"cmp"
	"fmt"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/link"

	"github.com/spf13/cobra"
)

func newOutcomeCommand() *cobra.Command {
	f := queryFlags{}
	cmd := &cobra.Command{
		Use:   "outcome ID",
		Short: "Ask the servers for the outcome of a transaction",
		Example: "  paxoscommit outcome --servers 127.0.0.1:7501,127.0.0.1:7502,127.0.0.1:7503 \\\n" +
			"    1000100100000007_3",
		Args: cli.Args("a transaction ID or an XID", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error { return runOutcome(cmd, &f, args[0]) },
	}
	f.add(cmd)
	return cmd
}

func runOutcome(cmd *cobra.Command, f *queryFlags, arg string) error {
	id, cluster, err := cli.ParseTransaction(arg)
	if err != nil {
		return err
	}
	if tx, _, _ := link.ParseID(id); link.RangeOf(tx)>>27 == 1 { // an ID range of a last resource
		return fmt.Errorf("transaction %s uses last-resource mode, so no server knows its outcome: "+
			"use doubts while it is in doubt, or call Client.Outcome in a service", id)
	}
	if cluster != "" && !cmd.Flags().Changed("cluster") {
		f.cluster = cluster
	}
	if err := cmp.Or(f.check(cmd.Flags()), cli.CheckCluster(arg, cluster, f.cluster)); err != nil {
		return err
	}
	all := f.query(cmd.Context(), id)
	outcome := combinedOutcome(all)
	if outcome == link.BecameUnknown {
		writeReasons(cmd.ErrOrStderr(), all)
	}
	if f.json {
		err = cli.WriteJSON(cmd.OutOrStdout(), map[string]any{
			"id": id, "outcome": outcome, "servers": all,
		})
	} else {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), outcome)
	}
	if err == nil && outcome != link.BecameCommitted && outcome != link.BecameAborted {
		err = cli.Exit(cli.ExitUnknown, nil)
	}
	return err
}

// combinedOutcome combines the responses of all servers.
func combinedOutcome(all []response) link.Became {
	var outcomes []link.Became
	for _, a := range all {
		if a.Status != nil && a.Became != "" { // a server that is not ready reports none
			outcomes = append(outcomes, a.Became)
		}
	}
	return link.Together(len(all), outcomes)
}
