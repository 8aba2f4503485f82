package isolation

import "context"

// A Store is a transactional database with integer keys and values. To test one that has no
// database/sql driver, implement Store and [Txn], and call [MeasureStore], which lists the keys.
type Store interface {
	// Begin starts a transaction. It is called concurrently.
	Begin(ctx context.Context) (Txn, error)
}

// A Txn is a transaction of a [Store]. It ends with Commit or Rollback, and always with Rollback
// after an error from Read or Write.
type Txn interface {
	// Read returns the value of a key, and 0 if nothing was written to it yet.
	Read(ctx context.Context, key int) (int64, error)
	// Write replaces the value of a key.
	Write(ctx context.Context, key int, value int64) error
	// Commit commits the transaction. [Outcome] classifies its error as a definite abort or as
	// indeterminate.
	Commit(ctx context.Context) error
	Rollback(ctx context.Context) error
}
