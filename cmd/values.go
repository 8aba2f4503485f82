package cmd

import (
	"slices"
	"strings"

	"paxoscommit/checker/history"
	"paxoscommit/cmd/internal/costs"
	"paxoscommit/cmd/internal/coursetest"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/fuzz/mutants"
	"paxoscommit/harness"
	"paxoscommit/specs"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A completer returns the values that may stand where the user has typed something.
type completer func(cmd *cobra.Command, typed string) []string

// completeValues lets shells complete the flags and arguments that take one of a few values.
func completeValues(root *cobra.Command, known protocols) {
	flags := map[string]completer{
		"protocol":  known.accepted,
		"options":   byCommas(known.options),
		"role":      byCommas(oneOf(coursetest.RoleNames()...)),
		"faults":    faultValues,
		"may-die":   byCommas(oneOf(mortalRoles()...)),
		"model":     oneOf(texts(history.Models()...)...),
		"level":     oneOf(levelNames()...),
		"timing":    oneOf(texts(harness.Asynchronous, harness.Synchronous)...),
		"spec":      oneOf(specs.Names()...),
		"placement": oneOf(texts(costs.Placements()...)...),
		"what-if":   oneOf("die", "cut"),
		"nil":       oneOf("absent", "unknown"),
		"mutant":    mutantNames,
	}
	for _, cmd := range root.Commands() {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			// The flag --faults of costs is a number, and that of cluster is true or false.
			if complete := flags[f.Name]; complete != nil && isText(f) {
				if err := cmd.RegisterFlagCompletionFunc(f.Name, complete.offer); err != nil {
					panic(err) // the flag is there
				}
			}
		})
	}
}

func isText(f *pflag.Flag) bool { return strings.HasPrefix(f.Value.Type(), "string") }

// offer is the completer as cobra wants it for a flag.
func (c completer) offer(
	cmd *cobra.Command, _ []string, typed string,
) ([]string, cobra.ShellCompDirective) {
	return c(cmd, typed), cobra.ShellCompDirectiveNoFileComp
}

// offerOnce is the completer as cobra wants it for the only argument of a command.
func (c completer) offerOnce(
	cmd *cobra.Command, args []string, typed string,
) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		c = oneOf()
	}
	return c.offer(cmd, args, typed)
}

func oneOf(values ...string) completer {
	return func(*cobra.Command, string) []string { return values }
}

// byCommas completes the last value of a list, and offers none twice.
func byCommas(one completer) completer {
	return func(cmd *cobra.Command, typed string) (lists []string) {
		before := typed[:strings.LastIndex(typed, ",")+1]
		for _, value := range one(cmd, typed) {
			if !slices.Contains(strings.Split(before, ","), value) {
				lists = append(lists, before+value)
			}
		}
		return lists
	}
}

// accepted returns the protocols that a command runs. Of the names with -keep and a number it
// returns the one that the manual uses.
func (known protocols) accepted(cmd *cobra.Command, _ string) (names []string) {
	course, _ := cmd.Flags().GetBool("course") // only cluster has it
	for _, p := range known {
		for _, name := range []string{p.Name(), p.Name() + "-keep3"} {
			p := core.Named(known, name)
			if p != nil && (cmd.Name() != "cluster" || clusterRuns(p, course) == nil) {
				names = append(names, name)
			}
		}
	}
	return names
}

// options returns the options of the protocol of --protocol, or those of all if it names none.
func (known protocols) options(cmd *cobra.Command, _ string) (names []string) {
	list, _ := known.only(cmd.Flag("protocol").Value.String()) // an unknown one has no options
	for _, p := range list {
		names = append(names, p.Options()...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// commandNames returns each subcommand with what it does.
func commandNames(cmd *cobra.Command, _ string) (names []string) {
	for _, sub := range cmd.Root().Commands() {
		if !sub.Hidden {
			names = append(names, sub.Name()+"\t"+sub.Short)
		}
	}
	return names
}

func texts[T interface{ String() string }](all ...T) (names []string) {
	for _, one := range all {
		names = append(names, one.String())
	}
	return names
}

// levelNames returns the levels as one types them without quotes.
func levelNames() []string {
	names := texts(history.StrictSerializable, history.Serializable, history.SnapshotIsolation,
		history.ReadCommitted)
	for i, name := range names {
		names[i] = strings.ReplaceAll(name, " ", "-")
	}
	return names
}

// faultValues returns the faults, by commas. "none" stands in no list.
func faultValues(cmd *cobra.Command, typed string) []string {
	names := append(faultNames(^fuzz.Faults(0)), allFaults)
	if !strings.Contains(typed, ",") {
		names = append(names, "none")
	}
	return byCommas(oneOf(names...))(cmd, typed)
}

// mutantNames returns each planted bug with what it does wrong.
func mutantNames(*cobra.Command, string) (names []string) {
	list, err := mutants.List()
	if err != nil {
		return nil
	}
	for _, m := range list {
		names = append(names, m.ID+"\t"+m.Title)
	}
	return names
}
