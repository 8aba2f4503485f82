package cli

import (
	"fmt"
)

// Exit codes of every command.
const (
	ExitHolds    = 0
	ExitViolated = 1
	ExitUsage    = 2
	ExitUnknown  = 3
)

// An ExitError makes the program exit with Code. Other errors mean bad usage or input, except that
// a failed write or sync gives ExitUnknown.
type ExitError struct {
	Code int
	Err  error // Printed to standard error; nil if the output already explains the code.
}

// Error returns the text of Err, or the exit code if Err is nil.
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
