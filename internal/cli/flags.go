package cli

import (
	"errors"
	"fmt"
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

// nonEmpty is the value of a flag that is a text, and must not be empty.
type nonEmpty struct{ pflag.Value }

// Set takes any text but an empty one.
func (s nonEmpty) Set(text string) error {
	if text == "" {
		return errEmpty
	}
	return s.Value.Set(text)
}

// parseStrictly makes the flags of the sub-commands refuse values that are surely mistakes.
func parseStrictly(root *cobra.Command) {
	for _, cmd := range root.Commands() {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			switch f.Value.Type() {
			case "int", "int64", "uint64":
				f.Value = decimal{f.Value}
			case "string":
				f.Value = nonEmpty{f.Value}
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

// Args says how many arguments a sub-command wants, in words and as the least and the most.
func Args(what string, least, most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		given := Plural(len(args), "argument")
		switch {
		case least <= len(args) && len(args) <= most:
			return nil
		case most == 0:
			given = strconv.Quote(args[0])
		}
		return fmt.Errorf("%s takes %s, but was given %s", cmd.Name(), what, given)
	}
}

// Exclusive refuses flags that have no meaning beside another.
func Exclusive(cmd *cobra.Command, flag string, others ...string) error {
	for _, name := range others {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s and --%s exclude each other", flag, name)
		}
	}
	return nil
}

// InRange refuses a number that a flag may not have.
func InRange[N int | uint64](flag string, n, least, most N) error {
	if n < least || n > most {
		return fmt.Errorf("--%s must be %d to %d, not %d", flag, least, most, n)
	}
	return nil
}
