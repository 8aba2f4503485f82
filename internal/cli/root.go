// Package cli holds what the programs paxoscommit and paxoscommit-ops share: the root command, exit
// codes, strict flag parsing, shell completion and the version. It links no test tooling.
package cli

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"
)

// A Group is a titled section of the command list in the help.
type Group struct {
	Title    string
	Commands []*cobra.Command
}

// aboutGroup is the last section of the command list.
const aboutGroup = "About this program:"

// NewRoot returns the root command of a program, with the groups' commands and with help, version
// and completion. In all examples it replaces "paxoscommit" with the program's name.
func NewRoot(name, short, example string, groups ...Group) *cobra.Command {
	var version bool
	root := &cobra.Command{
		Use:           name,
		Short:         short,
		Example:       strings.ReplaceAll(example, "paxoscommit ", name+" "),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return unknownCommand(cmd, args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if version {
				return printVersion(cmd, args)
			}
			return fmt.Errorf("missing command: run %s help for a list", cmd.Name())
		},
	}
	// cobra's own --version would need a template, and text/template keeps the linker from removing
	// unused methods.
	root.Flags().BoolVarP(&version, "version", "v", false, "print the version")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		if cmd == root && cmd.Flags().NArg() > 0 { // the flag belongs to a command that does not exist
			return flagError(unknownCommand(cmd, cmd.Flags().Arg(0)))
		}
		return flagError(unknownFlag(cmd, err))
	})
	addGroups(root, groups)
	root.AddGroup(&cobra.Group{ID: aboutGroup, Title: aboutGroup})
	root.SetCompletionCommandGroupID(aboutGroup)
	root.AddCommand(&cobra.Command{
		Use: "version", Short: "Print the version", Args: Args("no argument", 0, 0),
		GroupID: aboutGroup, RunE: printVersion,
	})
	root.SetHelpCommand(newHelpCommand(root))
	parseStrictly(root.Commands()...)
	return root
}

// Standalone makes a subcommand the root command of a program of its own, with the same flags,
// errors and help.
func Standalone(cmd *cobra.Command) *cobra.Command {
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.Example = strings.ReplaceAll(cmd.Example, "paxoscommit ", "")
	cmd.CompletionOptions.DisableDefaultCmd = true
	cmd.Flags().SortFlags = false
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		return flagError(unknownFlag(cmd, err))
	})
	parseStrictly(cmd)
	return cmd
}

func printVersion(cmd *cobra.Command, _ []string) error {
	_, err := fmt.Fprintln(cmd.OutOrStdout(), Version())
	return err
}

// addGroups adds the commands. Scripts find them below "Available Commands:" in the help, as in
// other programs, but cobra omits that heading when there are groups. So it shares the line of
// the first group.
func addGroups(root *cobra.Command, groups []Group) {
	for i, group := range groups {
		if i == 0 {
			group.Title = "Available Commands: " + strings.TrimSuffix(group.Title, ":")
		}
		root.AddGroup(&cobra.Group{ID: group.Title, Title: group.Title})
		for _, cmd := range group.Commands {
			cmd.GroupID = group.Title
			cmd.Example = strings.ReplaceAll(cmd.Example, "paxoscommit ", root.Name()+" ")
			cmd.Flags().SortFlags = false // the most important flags come first
			root.AddCommand(cmd)
		}
	}
}

// Help returns the help text of a command, which is help/COMMAND.txt in files.
func Help(files fs.FS, command string) string {
	text, err := fs.ReadFile(files, "help/"+command+".txt")
	if err != nil {
		panic(err)
	}
	return string(text)
}

// WithHelp gives each command that has no long description its [Help], and returns the commands.
func WithHelp(files fs.FS, commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		if cmd.Long == "" {
			cmd.Long = Help(files, cmd.Name())
		}
	}
	return commands
}

// newHelpCommand returns the help command. Unlike cobra's, it rejects an unknown topic.
func newHelpCommand(root *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:               "help [COMMAND]",
		Short:             "Show the help of a command",
		GroupID:           aboutGroup,
		ValidArgsFunction: Completer(commandNames).Arg,
		RunE: func(_ *cobra.Command, args []string) error {
			about, rest, err := root.Find(args)
			switch {
			case err != nil:
				return err
			case about == root && len(rest) > 0:
				return unknownCommand(root, rest[0])
			case len(rest) > 0:
				return fmt.Errorf("unknown help topic %q: run %s --help",
					strings.Join(args, " "), about.CommandPath())
			}
			about.InitDefaultHelpFlag()
			return about.Help()
		},
	}
}

// Execute runs the command line args and returns the exit code. It prints an error as one line.
func Execute(root *cobra.Command, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	root.InitDefaultCompletionCmd()
	if shells, _, err := root.Find([]string{"completion"}); err == nil && shells != root {
		shells.Args = root.Args // cobra would answer an unknown shell with its help
		shells.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	err := root.Execute()
	if err == nil {
		return ExitHolds
	}
	code := ExitUsage
	var exit *ExitError
	var file *fs.PathError
	switch {
	case errors.As(err, &exit):
		code = exit.Code
		if exit.Err == nil {
			return code
		}
	case errors.As(err, &file) && (file.Op == "write" || file.Op == "sync"):
		code = ExitUnknown // a full disk, for example: the result or a log record is lost
	}
	fmt.Fprintf(stderr, "%s: %s\n", root.Name(), strings.ReplaceAll(err.Error(), "\n", " "))
	return code
}
