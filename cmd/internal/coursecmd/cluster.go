package coursecmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"paxoscommit/checker"
	"paxoscommit/cmd/internal/coursetest"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/cmd/internal/simcmd"
	"paxoscommit/core"
	"paxoscommit/internal/cli"
	"paxoscommit/node/demo/cluster"

	"github.com/spf13/cobra"
)

type clusterFlags struct {
	known    simcmd.Protocols
	config   cluster.Config
	protocol string
	options  string
	faults   bool
	disk     time.Duration
	json     bool
	verbose  bool
	bin      string
	roles    []string
	restarts bool
	course   bool
	mutant   simcmd.MutantFlags
}

func newClusterCommand(known simcmd.Protocols) *cobra.Command {
	f := clusterFlags{known: known}
	cmd := &cobra.Command{
		Use:     "cluster",
		Short:   "Run nodes as real processes under crashes and partitions, and check them",
		Example: "  paxoscommit cluster --rms 3 --acceptors 5 --leaders 2 --for 10m",
		Args:    cli.Args("no argument", 0, 0),
		RunE: f.mutant.Wrap(func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("bin") {
				return runExternal(cmd, &f)
			}
			return runCluster(cmd, &f)
		}),
	}
	c, flags := &f.config, cmd.Flags()
	flags.StringVar(&f.protocol, "protocol", known[0].Name(),
		"as for fuzz, except replicated-2pc")
	flags.StringVar(&f.options, "options", "", "comma-separated protocol options, such as relayed")
	flags.IntVar(&c.Sizes.RMs, "rms", 3, "resource managers")
	flags.IntVar(&c.Sizes.Acceptors, "acceptors", 3, "acceptors")
	flags.IntVar(&c.Sizes.Leaders, "leaders", 2, "leaders")
	flags.IntVar(&c.Clients, "clients", 4, "clients, each with one transaction at a time")
	flags.Uint64Var(&c.Seed, "seed", 1, "seed of the faults and the workload")
	flags.DurationVar(&c.For, "for", 30*time.Second, "how long to keep starting rounds")
	flags.DurationVar(&c.Round, "round", 5*time.Second, "duration of the faults in one round")
	flags.BoolVar(&f.faults, "faults", true, "inject message loss, partitions and crashes")
	flags.DurationVar(&f.disk, "slow-disk", 0, "extra latency of each log sync")
	flags.BoolVar(&f.course, "course", false, "crash-test one course node that hosts every process")
	flags.IntVar(&c.Kills, "kills", 60, "number of kills, with --course")
	flags.BoolVar(&f.verbose, "verbose", false, "forward the standard error of the nodes")
	flags.BoolVar(&f.json, "json", false, "print one JSON object")
	flags.StringVar(&f.bin, "bin", "",
		"test this course solution instead, such as \"python3 node.py\";\n"+
			"split at spaces, even inside quotes")
	flags.StringSliceVar(&f.roles, "role", nil,
		"test the --bin program only in these comma-separated roles:\n"+
			strings.Join(coursetest.RoleNames(), ", "))
	flags.BoolVar(&f.restarts, "restarts", true, "kill and restart the --bin program")
	f.mutant.Add(cmd)
	return cmd
}

// checkSupported returns an error if nodes, or course nodes, cannot run a protocol.
func checkSupported(p core.Protocol, course bool) error {
	if least, _ := p.Limits(); least.Replicas > 0 {
		return fmt.Errorf("cluster cannot run %s: nodes are not replicated", p.Name())
	}
	if course && !slices.Contains([]string{"paxos-commit", "2pc", "3pc"}, p.Name()) {
		return fmt.Errorf("the course has no %s: want paxos-commit, 2pc or 3pc", p.Name())
	}
	return nil
}

func (f *clusterFlags) complete(cmd *cobra.Command) (err error) {
	c := &f.config
	if c.Protocol, err = f.known.Find(f.protocol); err != nil {
		return err
	}
	if err := f.mutant.Check(c.Protocol); err != nil {
		return err
	}
	if err := checkSupported(c.Protocol, f.course); err != nil {
		return err
	}
	least, most := c.Protocol.Limits()
	c.Sizes.TMs, c.Sizes.Registrars = least.TMs, least.Registrars
	for _, role := range []struct {
		flag  string
		most  int
		count *int
	}{
		{"acceptors", most.Acceptors, &c.Sizes.Acceptors},
		{"leaders", most.Leaders, &c.Sizes.Leaders},
	} {
		switch {
		case role.most > 0: // the protocol has this role, so the count stays
		case cmd.Flags().Changed(role.flag) && *role.count != 0:
			return fmt.Errorf("%s has no %s", f.protocol, role.flag)
		default:
			*role.count = 0
		}
	}
	if f.options != "" {
		c.Options = strings.Split(f.options, ",")
	}
	_, err = core.LayoutFor(c.Protocol, c.Sizes, c.Options)
	switch {
	case err != nil:
		return err
	case c.For <= 0 || c.Round <= 0:
		return errors.New("--for and --round must be positive")
	case c.Clients < 1 || c.Clients > cluster.MaxClients:
		return fmt.Errorf("--clients must be 1 to %d, not %d", cluster.MaxClients, c.Clients)
	case cmd.Flags().Changed("restarts"):
		return errors.New("--restarts needs --bin")
	case cmd.Flags().Changed("role"):
		return errors.New("--role needs --bin")
	case cmd.Flags().Changed("kills") && !f.course:
		return errors.New("--kills needs --course")
	case c.Kills < 1:
		return errors.New("--kills must be positive")
	case f.disk < 0:
		return errors.New("--slow-disk must not be negative")
	}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	c.Command = []string{program, "node", "--slow-disk", f.disk.String()}
	// A transaction has about ten sequential syncs.
	c.Faults, c.Patience, c.Stderr = f.faults, 30*time.Second+30*f.disk, io.Discard
	if f.verbose {
		c.Stderr = cmd.ErrOrStderr()
	}
	return nil
}

func runCluster(cmd *cobra.Command, f *clusterFlags) error {
	run := cluster.Run
	if f.course {
		run = cluster.RunCourse
		if err := cli.Exclusive(cmd, "course", "options", "leaders", "for", "round",
			"faults"); err != nil {
			return err
		}
	}
	if err := f.complete(cmd); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "paxoscommit-cluster-")
	if err != nil {
		return err
	}
	f.config.Dir = dir
	ctx, stop := cli.SignalContext()
	defer stop()
	line := output.NewProgress(cmd.ErrOrStderr())
	f.config.Progress = func(r cluster.Report) {
		line.Printf("%v  round %d  %s begun, %s committed, %s aborted  %s, %s",
			r.Elapsed.Round(time.Second), r.Rounds, cli.Comma(r.Begun), cli.Comma(r.Committed),
			cli.Comma(r.Aborted), cli.Plural(r.Kills, "kill"), cli.Plural(r.Partitions, "partition"))
	}
	report, err := run(ctx, f.config)
	line.Clear()
	if report.Logs == "" {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	if err != nil {
		return cli.Exit(cli.ExitUnknown, fmt.Errorf("unknown: %w", err))
	}
	return output.Exit(report.Verdict, nil, f.write(cmd.OutOrStdout(), report))
}

// write writes the report as JSON or as text.
func (f *clusterFlags) write(out io.Writer, r *cluster.Report) error {
	headline := "Holds: no violation in " + cli.Plural(r.Rounds, "round")
	switch r.Verdict {
	case checker.Violated:
		headline = fmt.Sprintf("Violated: %v\n\n  %s\n  logs of the round: %s", r.Violation.Property,
			r.Violation.Detail, r.Logs)
	case checker.Unknown:
		headline = "Unknown: " + r.Reason
	default:
	}
	speed := float64(r.Committed+r.Aborted) / max(r.Working.Seconds(), 1e-9)
	return append(output.Violation(r.Violation), output.Report{
		output.JSON("verdict", r.Verdict),
		output.JSON("reason", output.OmitZero(r.Reason)),
		output.JSON("logs", output.OmitZero(r.Logs)),
		f.mutant.Field(r.Violation != nil),
		output.Text("system", strings.TrimSpace(f.protocol+" "+f.options)+": "+
			strings.Join(simcmd.DescribeSizes(&f.config.Sizes, "resource manager"), ", ")),
		output.Text("seed", fmt.Sprint(f.config.Seed)),
		output.Both("rounds", r.Rounds, "rounds", ""),
		output.Both("begun", r.Begun, "begun", cli.Plural(r.Begun, "transaction")),
		output.Both("committed", r.Committed, "committed", ""),
		output.Both("aborted", r.Aborted, "aborted", ""),
		output.Both("open", r.Open, "open", ""),
		output.Both("in_doubt", r.InDoubt, "in doubt", ""),
		output.Both("kills", r.Kills, "kills", cli.Comma(r.Kills)+" survived"),
		output.Both("partitions", r.Partitions, "partitions", ""),
		output.Both("lost", r.Lost, "messages lost", ""),
		output.Both("repeated", r.Repeated, "duplicated", ""),
		output.Both("seconds", r.Elapsed.Seconds(), "seconds", fmt.Sprintf("%.1f", r.Elapsed.Seconds())),
		output.Both("answered_per_second", speed, "completed/s", fmt.Sprintf(
			"%.0f under load", speed)),
	}...).Write(out, f.json, headline)
}
