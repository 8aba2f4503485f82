package coursecmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"paxoscommit/checker"
	"paxoscommit/cmd/internal/coursetest"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
)

// runExternal tests the program of --bin.
func runExternal(cmd *cobra.Command, f *clusterFlags) error {
	if err := cli.Exclusive(cmd, "bin", "course", "kills", "protocol", "options", "rms", "acceptors",
		"leaders", "clients", "round", "faults", "slow-disk"); err != nil {
		return err
	}
	switch {
	case f.mutant.ID != "":
		return errors.New("--bin and --mutant are mutually exclusive")
	case f.config.For <= 0:
		return errors.New("--for must be positive")
	case strings.TrimSpace(f.bin) == "":
		return errors.New("--bin must be a program and its arguments")
	}
	for _, role := range f.roles {
		if names := coursetest.RoleNames(); !slices.Contains(names, role) {
			return fmt.Errorf("--role %.40q: want %s", role, strings.Join(names, ", "))
		}
	}
	program, err := splitCommand(f.bin)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "paxoscommit-cluster-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	ctx, stop := cli.SignalContext()
	defer stop()
	c := coursetest.Config{
		Command: program, Roles: f.roles, Restarts: f.restarts, Seed: f.config.Seed,
		For: f.config.For, Dir: dir, Stderr: io.Discard,
	}
	if f.verbose {
		c.Stderr = cmd.ErrOrStderr()
	}
	report, err := coursetest.Run(ctx, c)
	if err != nil {
		return err
	}
	return output.Exit(report.Verdict, nil, f.writeExternal(cmd.OutOrStdout(), report))
}

// script matches the name of an interpreted source file.
var script = regexp.MustCompile(`\.(py|js|mjs|ts|rb|pl|php|lua|sh|jar)$`)

// splitCommand splits a command line at spaces. It makes the paths of existing files absolute,
// because the program runs in its own directory.
func splitCommand(line string) ([]string, error) {
	list := strings.Fields(line)
	for i, word := range list {
		switch info, err := os.Stat(word); {
		case err != nil && i > 0 && !strings.HasPrefix(list[i-1], "-") && script.MatchString(word) &&
			!slices.ContainsFunc(list[1:i], script.MatchString):
			return nil, fmt.Errorf("--bin: file %s does not exist", word)
		case err != nil || info.IsDir():
			continue
		}
		if path, err := filepath.Abs(word); err == nil {
			list[i] = path
		}
	}
	return list, nil
}

// transcriptLines is the number of protocol lines that a failure report shows.
const transcriptLines = 12

// transcriptTail formats the last lines exchanged with the program.
func transcriptTail(talk []string) string {
	if len(talk) == 0 {
		return ""
	}
	return "\n\n  last lines to (>) and from (<) the program, and its standard error (!):\n  " +
		strings.Join(talk[max(0, len(talk)-transcriptLines):], "\n  ")
}

// writeExternal writes the report as JSON or as text.
func (f *clusterFlags) writeExternal(out io.Writer, r *coursetest.Report) error {
	headline := "Holds: no violation as " + strings.Join(r.Roles, ", ")
	if len(r.Untested) > 0 {
		headline += ", but some behavior was not tested"
	}
	earlier := ""
	if len(r.Earlier) > 0 {
		earlier = "\n\n  earlier lines:\n  " + strings.Join(r.Earlier, "\n  ")
	}
	switch r.Verdict {
	case checker.Violated:
		headline = fmt.Sprintf("Violated: %v\n\n  %s%s%s", r.Violation.Property, r.Violation.Detail,
			earlier, transcriptTail(r.Talk))
	case checker.Unknown:
		headline = "Unknown: " + r.Reason + earlier + transcriptTail(r.Talk)
	default:
	}
	rows := output.Report{
		output.JSON("verdict", r.Verdict),
		output.JSON("reason", output.OmitZero(r.Reason)),
		output.JSON("roles", r.Roles),
		output.JSON("absent", r.Absent),
		output.JSON("samples", r.Samples),
		output.JSON("untested", r.Untested),
		output.JSON("remarks", r.Remarks),
		output.JSON("earlier", r.Earlier),
		output.JSON("talk", r.Talk),
	}
	for _, group := range []struct {
		name string
		list []string
	}{
		{"sample", r.Samples},
		{"missing role", r.Absent},
		{"not tested", r.Untested},
		{"remark", r.Remarks},
	} {
		for _, text := range group.list {
			rows = append(rows, output.Text(group.name, text))
		}
	}
	return slices.Concat(output.Violation(r.Violation), rows, output.Report{
		output.Text("program", f.bin),
		output.Text("seed", fmt.Sprint(f.config.Seed)),
		output.JSON("games", r.Games),
		output.Both("requests", r.Requests, "requests", cli.Comma(r.Requests)+" to an acceptor"),
		output.Both("votes", r.Votes, "votes", cli.Comma(r.Votes)+" of a participant"),
		output.Both("transactions", r.Txns, "transactions",
			fmt.Sprintf("%s of a coordinator: %s committed, "+
				"%s aborted", cli.Comma(r.Txns), cli.Comma(r.Committed), cli.Comma(r.Aborted))),
		output.JSON("committed", r.Committed),
		output.JSON("aborted", r.Aborted),
		output.Both("kills", r.Kills, "kills", ""),
		output.Both("seconds", r.Elapsed.Seconds(), "seconds", fmt.Sprintf("%.1f", r.Elapsed.Seconds())),
	}).Write(out, f.json, headline)
}
