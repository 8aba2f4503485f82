package txn

import (
	"context"
	"database/sql"
	"errors"
	"reflect"
)

// StmtContext is like sql.Tx.StmtContext: it prepares a statement again, in this transaction.
func (t *MariaTx) StmtContext(ctx context.Context, stmt *sql.Stmt) *sql.Stmt {
	return prepareAgain(ctx, stmt, t.PrepareContext)
}

// StmtContext is like sql.Tx.StmtContext: it prepares a statement again, in this transaction.
func (t *PostgresTx) StmtContext(ctx context.Context, stmt *sql.Stmt) *sql.Stmt {
	return prepareAgain(ctx, stmt, t.PrepareContext)
}

// prepareAgain is StmtContext. Without that method a gorm session with PrepareStmt does not see a
// transaction. It then runs its statements in the pool, where they commit at once.
//
// database/sql has no method that returns the text of a statement, so prepareAgain reads its field.
// If a later Go renames that field, the statement fails.
func prepareAgain(
	ctx context.Context, stmt *sql.Stmt, prepare func(context.Context, string) (*sql.Stmt, error),
) *sql.Stmt {
	query := reflect.ValueOf(stmt).Elem().FieldByName("query")
	if query.Kind() != reflect.String {
		return failing(errors.New("txn: cannot read a prepared statement: use PrepareContext"))
	}
	again, err := prepare(ctx, query.String())
	if err != nil {
		return failing(err)
	}
	return again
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
