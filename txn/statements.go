package txn

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
	"slices"
)

// StmtContext is like sql.Tx.StmtContext: it returns the statement for this transaction.
func (t *MariaTx) StmtContext(ctx context.Context, stmt *sql.Stmt) *sql.Stmt {
	return t.prepareAgain(ctx, stmt, t.PrepareContext)
}

// StmtContext is like sql.Tx.StmtContext: it returns the statement for this transaction.
func (t *PostgresTx) StmtContext(ctx context.Context, stmt *sql.Stmt) *sql.Stmt {
	return t.prepareAgain(ctx, stmt, t.PrepareContext)
}

// prepareAgain is StmtContext. Without that method a gorm session with PrepareStmt does not see a
// transaction. It then runs its statements in the pool, where they commit at once. gorm calls it
// for each run of a statement, and MariaDB limits their number, so it prepares each text once.
func (r *openRows) prepareAgain(
	ctx context.Context, stmt *sql.Stmt, prepare func(context.Context, string) (*sql.Stmt, error),
) *sql.Stmt {
	query, _, err := inspect(stmt)
	if err != nil {
		return failing(err)
	}
	r.statements = slices.DeleteFunc(r.statements, func(own *sql.Stmt) bool {
		_, isClosed, _ := inspect(own)
		return isClosed
	})
	for _, own := range r.statements {
		if text, _, _ := inspect(own); text == query {
			return own
		}
	}
	if stmt, err = prepare(ctx, query); err != nil {
		return failing(err)
	}
	return stmt
}

// inspect reads two fields of a statement, for which database/sql has no method. If a later Go
// renames them, it returns an error.
func inspect(stmt *sql.Stmt) (query string, isClosed bool, err error) {
	fields := reflect.ValueOf(stmt).Elem()
	text, closed := fields.FieldByName("query"), fields.FieldByName("closed")
	if text.Kind() != reflect.String || closed.Kind() != reflect.Bool {
		return "", false, errors.New("txn: cannot read a prepared statement: use PrepareContext")
	}
	return text.String(), closed.Bool(), nil
}

// failing returns a statement that returns err whenever it runs. Only a sql.Tx can make such a
// statement, and does so if its context has ended.
func failing(err error) *sql.Stmt {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	return new(sql.Tx).StmtContext(endedWith{ended, err}, nil)
}

// endedWith is a context that has ended with an error of our choice.
type endedWith struct {
	context.Context
	err error
}

func (c endedWith) Err() error { return c.err }
