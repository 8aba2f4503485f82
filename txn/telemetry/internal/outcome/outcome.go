// Package outcome names the results of Tx.Commit, so that spans and metrics use the same names.
package outcome

import (
	"errors"

	"paxoscommit/txn"
)

// The outcomes, as txn.Stats counts them.
const (
	Committed = "committed"
	Aborted   = "aborted"
	Unknown   = "unknown"
	Lost      = "lost"
)

// Of returns the outcome for a result of Tx.Commit.
func Of(err error) string {
	switch {
	case err == nil:
		return Committed
	case errors.Is(err, txn.ErrAborted):
		return Aborted
	case errors.As(err, new(*txn.LostError)):
		return Lost
	}
	return Unknown
}
