package cli

import (
	"fmt"
)

// Exit codes of every sub-command.
const (
	ExitHolds    = 0
	ExitViolated = 1
	ExitUsage    = 2
	ExitUnknown  = 3
)

// An ExitError ends the command with a code of its own; any other error means bad usage or input.
type ExitError struct {
	Code int
	Err  error // Printed; nil if all has been said.
}

// Error returns what is printed.
func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit %d", e.Code)
	}
	return e.Err.Error()
}

// Unwrap returns the cause.
func (e *ExitError) Unwrap() error { return e.Err }

// Exit returns an error that makes the program exit with code. A nil err prints nothing.
func Exit(code int, err error) error { return &ExitError{Code: code, Err: err} }
