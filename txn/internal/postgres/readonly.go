package postgres

import "fmt"

// Recovery decides nothing in a database that an operator has made read-only for all users. That is
// the first step of a move to a copy, and the address may lead to the copy by now. An abort record
// in the original would roll back a transaction that the copy has committed.
//
// A default for the user or the session is the application's own choice, and recovery overrides it.

// isReadOnlySQL is an SQL expression. It avoids the view pg_settings, which may be revoked.
const isReadOnlySQL = "(current_setting('default_transaction_read_only') = 'on' and exists (" +
	"select from pg_show_all_settings() where name = 'default_transaction_read_only' and " +
	"source in ('configuration file', 'command line', 'global', 'database')))"

// beginDecisionSQL is beginWriteSQL, except that writes fail in a read-only database.
const beginDecisionSQL = beginWriteSQL +
	"select set_config('transaction_read_only', 'on', true) where " + isReadOnlySQL + "; "

// explainReadOnly adds the remedy to an error that beginDecisionSQL has caused.
func explainReadOnly(err error) error {
	if !hasState(err, "25006") { // read_only_sql_transaction
		return err
	}
	return fmt.Errorf("%w: want a primary whose default_transaction_read_only is off", err)
}
