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
		Short:   "Run one node that speaks Maelstrom-style JSON lines",
		Example: "  paxoscommit node --data /var/lib/paxoscommit",
		Args:    cli.Args("no argument", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := output.MakeDir(o.Data); err != nil {
				return err
			}
			if o.Delay < 0 {
				return errors.New("--slow-disk must not be negative")
			}
			if o.LogSize <= 0 {
				return errors.New("--log-size must be positive")
			}
			// A node runs in one goroutine, so more threads would only add wakeups. Its heap is small, so
			// the default GC target would collect too often.
			runtime.GOMAXPROCS(1)
			debug.SetGCPercent(400)
			signal.Ignore(syscall.SIGPIPE) // report a closed pipe as a write error
			o.Find = known.Find
			o.In, o.Out, o.Err = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
			err := demo.Run(context.Background(), o)
			if errors.Is(err, demo.ErrInput) {
				return cli.Exit(cli.ExitUnknown, err)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&o.Data, "data", "", "data directory, created if missing; without it\n"+
		"the node's state is lost when it exits")
	cmd.Flags().BoolVar(&o.Apart, "apart", false,
		"for the course: participants and acceptors are separate nodes")
	cmd.Flags().Int64Var(&o.LogSize, "log-size", 1<<20,
		"size in bytes at which the log of a process\nis compacted")
	cmd.Flags().DurationVar(&o.Delay, "slow-disk", 0, "extra latency of each log sync")
	return cmd
}
