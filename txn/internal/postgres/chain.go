package postgres

import (
	"regexp"
	"strings"

	"paxoscommit/txn/internal/rm"
)

// Invariant T23: a branch prepares or commits only in the transaction that it has begun. After
// ROLLBACK AND CHAIN, or "rollback; begin", the session's status is the same as before, and the
// branch would commit without its earlier work (mutant pg-chain-unnoticed).
//
// So BEGIN is sent with a mark, a setting that ends with the transaction. The request that ends the
// branch first runs a statement that fails without the mark. Neither costs a round trip.

const (
	markSQL = "set local paxoscommit.branch = on"

	// hasMarkSQL is an expression that is true, or fails with an error that quotes missingMark.
	hasMarkSQL = "coalesce(nullif(current_setting('paxoscommit.branch', true), ''), '" +
		missingMark + "')::bool"
	missingMark = "paxoscommit: a statement has ended the branch"
)

// requireMarkSQL returns a statement without rows that fails if the mark is missing.
func (t *branch) requireMarkSQL() string {
	if t.isUnmarked {
		return ""
	}
	return "select 1 where not " + hasMarkSQL + "; "
}

func isMarkMissing(err error) bool {
	return hasState(err, "22P02") && strings.Contains(err.Error(), missingMark)
}

func explainMissingMark(err error) error {
	if isMarkMissing(err) {
		return rm.ErrEndedByStatement
	}
	return err
}

var resetAll = regexp.MustCompile(`(?i)\breset\s+all\s*(;|$)`)

// mayResetAll finds the one statement that removes the mark without ending the transaction.
func mayResetAll(query string) bool {
	return containsFold(query, "reset") && resetAll.MatchString(query)
}
