package cmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// errLeadingZero is what is wrong with 010, which some read as ten and some as eight.
var errLeadingZero = errors.New("leading zero")

// decimal is the value of a flag that is a number. pflag by itself takes 010 for eight, and 0x10
// and 1_0 too.
type decimal struct{ pflag.Value }

// Set reads decimal digits.
func (d decimal) Set(text string) error {
	digits := strings.TrimPrefix(text, "-")
	switch {
	case digits == "" || strings.Trim(digits, "0123456789") != "":
		return strconv.ErrSyntax
	case digits[0] == '0' && digits != "0":
		return errLeadingZero
	}
	return d.Value.Set(text)
}

// errEmpty is the error for an empty value. It often comes from a shell variable that is not set.
var errEmpty = errors.New("empty")

// something is the value of a flag that is a text, and must not be empty.
type something struct{ pflag.Value }

// Set takes any text but an empty one.
func (s something) Set(text string) error {
	if text == "" {
		return errEmpty
	}
	return s.Value.Set(text)
}

// readStrictly makes the flags of the sub-commands refuse values that are surely mistakes.
func readStrictly(root *cobra.Command) {
	for _, cmd := range root.Commands() {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			switch f.Value.Type() {
			case "int", "int64", "uint64":
				f.Value = decimal{f.Value}
			case "string":
				f.Value = something{f.Value}
			}
		})
	}
}

// flagError says in words which value a flag wants, if it got a wrong one.
func flagError(err error) error {
	var invalid *pflag.InvalidValueError
	if !errors.As(err, &invalid) {
		return err
	}
	if errors.Is(err, errEmpty) {
		return fmt.Errorf("--%s must not be empty", invalid.GetFlag().Name)
	}
	want := invalid.GetFlag().Value.Type()
	switch want {
	case "uint64":
		want = "a number from 0"
	case "int", "int64":
		want = "a number"
	case "bool":
		want = "true or false"
	case "duration":
		want = "a time such as 30s"
	case "K/N":
		want = "K/N, from 0/N to N-1/N"
	default:
	}
	switch {
	case errors.Is(err, errLeadingZero):
		want += " without leading zeros"
	case errors.Is(err, strconv.ErrRange):
		want += " that fits into 64 bits"
	}
	return fmt.Errorf("--%s must be %s, not %q", invalid.GetFlag().Name, want, invalid.GetValue())
}

// takes says how many arguments a sub-command wants, in words and as the least and the most.
func takes(what string, least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		given := counted(len(args), "argument")
		switch {
		case least <= len(args) && len(args) <= most:
			return nil
		case most == 0:
			given = strconv.Quote(args[0])
		}
		return fmt.Errorf("%s takes %s, but was given %s", cmd.Name(), what, given)
	}
}

// newHelpCommand returns the command help. Unlike cobra's, it refuses a name that has no help.
func newHelpCommand(root *cobra.Command) *cobra.Command {
	return &cobra.Command{
		Use:               "help [COMMAND]",
		Short:             "Tell more about a command",
		GroupID:           aboutItself,
		ValidArgsFunction: completer(commandNames).offerOnce,
		RunE: func(_ *cobra.Command, args []string) error {
			about, rest, err := root.Find(args)
			switch {
			case err != nil:
				return err
			case about == root && len(rest) > 0:
				return unknownCommand(root, rest[0])
			case len(rest) > 0:
				return fmt.Errorf("there is no help for %q", strings.Join(args, " "))
			}
			about.InitDefaultHelpFlag()
			return about.Help()
		},
	}
}

// openInput opens a file to read; "-" is standard input.
func openInput(file string, stdin io.Reader) (io.ReadCloser, error) {
	if file == "-" {
		return io.NopCloser(stdin), nil
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return nil, fmt.Errorf("%s is a folder", file)
	}
	return os.Open(file)
}

// notDash refuses "-" as the name of a file or folder to write. Elsewhere it means standard output.
func notDash(file string) error {
	if file == "-" {
		return errors.New(`"-" stands for standard input only: give a name to write to`)
	}
	return nil
}

// makeDir makes a folder. Without a name there is none to make.
func makeDir(name string) error {
	if err := notDash(name); err != nil || name == "" {
		return err
	}
	return os.MkdirAll(name, 0o755)
}
