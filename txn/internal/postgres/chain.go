package postgres

import "context"

// Invariant T23: a branch commits, or counts as rolled back, only if it is still in the transaction
// that it has begun. After ROLLBACK AND CHAIN, or "commit; begin", the session's status is the same
// as before. The branch would commit without its earlier work, or a retry would repeat that work
// (mutant pg-chain-unnoticed).
//
// So BEGIN is sent with a mark, a setting that ends with the transaction. The mark is read only if
// the application has sent a statement that ends transactions. Reading it always would mistake
// RESET ALL for such a statement.

const markSQL = "set local paxoscommit.branch = on"

// mayHaveChained is also true if the mark cannot be read, as in a failed transaction.
func (t *branch) mayHaveChained(ctx context.Context) bool {
	if !t.hasSentEnd || t.state != active || t.c == nil {
		return false
	}
	a, err := t.c.query(ctx, "show paxoscommit.branch")
	return err != nil || a.row()[0] != "on"
}

// hasTransactionEnd reports whether one of the statements in query may end the transaction. No
// function or procedure can do so inside a transaction block.
func hasTransactionEnd(query string) bool {
	for ; query != ""; query = skipStatement(query) {
		switch _, rest := cutWord(query); {
		case startsWithKeyword(query, "commit", "end", "abort"),
			startsWithKeyword(query, "prepare") && startsWithKeyword(rest, "transaction"):
			return true
		case startsWithKeyword(query, "rollback"):
			if startsWithKeyword(rest, "work", "transaction") {
				_, rest = cutWord(rest)
			}
			if !startsWithKeyword(rest, "to") {
				return true
			}
		}
	}
	return false
}
