package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// A Completer returns the shell completions for what the user has typed.
type Completer func(cmd *cobra.Command, typed string) []string

func isText(f *pflag.Flag) bool { return strings.HasPrefix(f.Value.Type(), "string") }

// Flag adapts the completer to cobra, for a flag.
func (c Completer) Flag(
	cmd *cobra.Command, _ []string, typed string,
) ([]string, cobra.ShellCompDirective) {
	return c(cmd, typed), cobra.ShellCompDirectiveNoFileComp
}

// Arg adapts the completer to cobra, for the only argument of a command.
func (c Completer) Arg(
	cmd *cobra.Command, args []string, typed string,
) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		c = OneOf()
	}
	return c.Flag(cmd, args, typed)
}

// OneOf returns a completer that offers fixed values.
func OneOf(values ...string) Completer {
	return func(*cobra.Command, string) []string { return values }
}

// CommaList completes the last value of a comma-separated list, and offers no value twice.
func CommaList(one Completer) Completer {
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

// commandNames returns each subcommand with its summary.
func commandNames(cmd *cobra.Command, _ string) (names []string) {
	for _, sub := range cmd.Root().Commands() {
		if !sub.Hidden {
			names = append(names, sub.Name()+"\t"+sub.Short)
		}
	}
	return names
}

// Strings returns the String of each value.
func Strings[T interface{ String() string }](all ...T) (names []string) {
	for _, one := range all {
		names = append(names, one.String())
	}
	return names
}

// Complete registers the completers, by flag name, for the string flags of the commands.
func Complete(completers map[string]Completer, commands ...*cobra.Command) {
	for _, cmd := range commands {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			// --faults is a list for fuzz, but a number for costs and a boolean for cluster.
			if complete := completers[f.Name]; complete != nil && isText(f) {
				if err := cmd.RegisterFlagCompletionFunc(f.Name, complete.Flag); err != nil {
					panic(err) // registered twice
				}
			}
		})
	}
}
