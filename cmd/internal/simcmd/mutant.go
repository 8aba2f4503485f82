package simcmd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"paxoscommit/checker"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/fuzz/mutants"
	"paxoscommit/harness"
	"paxoscommit/internal/cli"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// MutantFlags make a sub-command run in a copy of this program that has a planted bug.
type MutantFlags struct {
	build    string // the bug to build with
	ID       string // the bug that is in this program, as the program that built it says
	Title    string // what the bug does wrong
	original string // the file of the program that built this one, and has no planted bug
}

func (m *MutantFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&m.build, "mutant", "",
		"build this program with a planted bug, such as A03, and\n"+
			"run that; needs Go and the module's sources")
	for name, value := range map[string]*string{"planted": &m.ID, "clean": &m.original} {
		cmd.Flags().StringVar(value, name, "", "")
		if err := cmd.Flags().MarkHidden(name); err != nil {
			panic(err) // it was added above
		}
	}
}

type runE = func(cmd *cobra.Command, args []string) error

// Wrap wraps run: with --mutant it builds this program with the bug, and runs that.
func (m *MutantFlags) Wrap(run runE) runE {
	return func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed("mutant") {
			return run(cmd, args)
		}
		mutant, err := mutants.Find(m.build)
		if err != nil {
			return err
		}
		return runMutant(&mutant, cmd, args)
	}
}

// Check refuses a protocol that never runs the code with the planted bug: it would always hold.
func (m *MutantFlags) Check(p core.Protocol) error {
	if m.ID == "" {
		return nil
	}
	mutant, err := mutants.Find(m.ID)
	switch {
	case err != nil:
		return err
	case !mutant.IsIn(p):
		return fmt.Errorf("planted bug %s is in %s, which %s never runs: it is planted for %s",
			mutant.ID, mutant.File, p.Name(), mutant.Protocol)
	}
	m.Title = mutant.Title
	return nil
}

// hint proposes --mutant for a schedule that once broke a property, and breaks nothing now. It is
// empty if the program has a planted bug, or if none can be in the protocol.
func (m *MutantFlags) hint(s *harness.Schedule) string {
	own := Protocols(fuzz.Protocols())
	if _, err := own.Find(s.Config.Protocol.Name()); err != nil || m.ID != "" ||
		s.Expect == checker.NoProperty {
		return ""
	}
	return fmt.Sprintf("; if a planted bug broke %v, name the bug, as in --mutant A03", s.Expect)
}

// Field names the planted bug, if there is one, and says if no violation was seen.
func (m *MutantFlags) Field(seen bool) output.Field {
	text := m.ID + ", " + m.Title
	if !seen {
		text += ": not seen"
	}
	return output.Both("planted", output.OmitZero(m.ID), "planted bug", text)
}

// writeNext says where the schedule of a violation is, and what to do with it.
func (m *MutantFlags) writeNext(b *bytes.Buffer, saved *savedRun) {
	if saved.file == "" {
		return
	}
	with := ""
	if m.ID != "" {
		with = "--mutant " + m.ID + " "
	}
	fmt.Fprintf(b, "\nSaved in %s", saved.file)
	if saved.picture != "" {
		fmt.Fprintf(b, ", and drawn in %s", saved.picture)
	}
	if saved.earlier != "" {
		fmt.Fprintf(b, " (the failure that was there is in %s)", saved.earlier)
	}
	fmt.Fprintln(b, "; what to type next:")
	program, file := shellQuote(os.Args[0]), shellQuote(saved.file)
	fmt.Fprintf(b, "  %s show %s%s\n", program, with, file)
	fmt.Fprintf(b, "  %s replay --step %s%s\n", program, with, file)
	fmt.Fprintf(b, "  %s minimize --test %s%s\n", program, with, file)
	m.relaxTest(b)
}

// shellQuote quotes the name of a file that a shell would not take for one word.
func shellQuote(name string) string {
	if !strings.ContainsAny(name, " \t\n\"'`$&|;<>()*?[]{}#~!\\") {
		return name
	}
	return "'" + strings.ReplaceAll(name, "'", `'\''`) + "'"
}

// runMutant builds this program with a bug, and runs it with the arguments of this one.
func runMutant(mutant *mutants.Mutant, cmd *cobra.Command, args []string) error {
	ctx, stop := cli.SignalContext()
	defer stop()
	root, err := mutants.Root(ctx)
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "paxoscommit-mutant-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	program, err := mutant.Build(ctx, root, dir, "./cmd/paxoscommit")
	switch {
	case ctx.Err() != nil:
		return cli.Exit(cli.ExitUnknown, errors.New("unknown: interrupted before the first run"))
	case err != nil:
		return err
	}
	child := exec.CommandContext(ctx, program, mutantArgs(mutant, cmd, args)...)
	child.Args[0] = os.Args[0] // the commands that it tells people to type begin with it
	child.Cancel = func() error { return child.Process.Signal(os.Interrupt) }
	child.Stdin, child.Stdout, child.Stderr = cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	err = child.Run()
	switch code := child.ProcessState.ExitCode(); {
	case code == cli.ExitHolds:
		return nil
	case code > cli.ExitHolds:
		return cli.Exit(code, nil)
	default: // it did not start, or died of a signal
		return cli.Exit(cli.ExitUnknown, fmt.Errorf("unknown: planted bug %s: %w", mutant.ID, err))
	}
}

// mutantArgs is the command line that was given, for the program with the bug. It adds the flags
// that the bug needs, unless the user has set them or has given a file with a world.
func mutantArgs(mutant *mutants.Mutant, cmd *cobra.Command, args []string) []string {
	list, set := []string{cmd.Name(), "--planted=" + mutant.ID}, cmd.Flags()
	needs := append([]string{"--protocol", mutant.Protocol}, mutant.With...)
	for i := 0; i+1 < len(needs); i += 2 {
		f := set.Lookup(strings.TrimPrefix(needs[i], "--"))
		if f == nil || f.Changed || f.Value.Type() == "bool" || set.Changed("world-of") ||
			set.Changed("coverage-of") {
			continue
		}
		list = append(list, needs[i]+"="+needs[i+1])
	}
	list = append(list, givenFlags(cmd, "mutant")...)
	if clean, err := os.Executable(); err == nil {
		list = append(list, "--clean="+clean)
	}
	return slices.Concat(list, []string{"--"}, args)
}

// givenFlags lists the flags of the command line, except some.
func givenFlags(cmd *cobra.Command, except ...string) []string {
	list := []string{}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && !slices.Contains(except, f.Name) {
			list = append(list, "--"+f.Name+"="+f.Value.String())
		}
	})
	return list
}
