package coursecmd

import (
	"context"
	"errors"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"paxoscommit/cmd/internal/output"
	"paxoscommit/cmd/internal/simcmd"
	"paxoscommit/internal/cli"
	"paxoscommit/node/demo"

	"github.com/spf13/cobra"
)

func newNodeCommand(known simcmd.Protocols) *cobra.Command {
	var o demo.Options
	cmd := &cobra.Command{
		Use:     "node",
		Short:   "Run one node, which speaks JSON lines",
		Example: "  paxoscommit node --data /var/lib/paxoscommit",
		Args:    cli.Args("no argument", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := output.MakeDir(o.Data); err != nil {
				return err
			}
			if o.Delay < 0 {
				return errors.New("--slow-disk must not be below 0")
			}
			if o.LogSize <= 0 {
				return errors.New("--log-size must be above 0")
			}
			// A node does everything in one goroutine, so more threads would only be woken in turns. Its
			// memory is small, so it would be collected again and again.
			runtime.GOMAXPROCS(1)
			debug.SetGCPercent(400)
			signal.Ignore(syscall.SIGPIPE) // a reader that is gone is an error of the write
			o.Find = known.Find
			o.In, o.Out, o.Err = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
			err := demo.Run(context.Background(), o)
			if errors.Is(err, demo.ErrInput) {
				return cli.Exit(cli.ExitUnknown, err)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&o.Data, "data", "", "folder of the log, made if need be; without it\n"+
		"what the node promised is lost when it stops")
	cmd.Flags().BoolVar(&o.Apart, "apart", false,
		"of the course: participants and acceptors are nodes of their own")
	cmd.Flags().Int64Var(&o.LogSize, "log-size", 1<<20,
		"how many bytes the log of a process may have\nuntil the node compacts it")
	cmd.Flags().DurationVar(&o.Delay, "slow-disk", 0, "how much longer each sync takes")
	return cmd
}
