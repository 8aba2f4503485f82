package isolation

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/checker/history"
)

// A sqlState is an error with a SQLState method, like those of pgx and lib/pq.
type sqlState string

func (e sqlState) Error() string    { return "ERROR " + string(e) }
func (e sqlState) SQLState() string { return string(e) }

// MySQLError has the fields of the error of go-sql-driver/mysql. The tests in isolation/real use
// the real errors.
type MySQLError struct {
	Number   uint16
	SQLState [5]byte
}

func (e *MySQLError) Error() string { return fmt.Sprint("Error ", e.Number) }

func mysql(number uint16, state string) error {
	return &MySQLError{number, [5]byte([]byte(state))}
}

// unsent is an error that says, as some of pgx do, whether the request may have been sent.
type unsent bool

func (u unsent) Error() string     { return "closed" }
func (u unsent) SafeToRetry() bool { return bool(u) }

// Only definite aborts are failures. All other errors of COMMIT are indeterminate.
func TestOutcome(t *testing.T) {
	for want, all := range map[history.EventType][]error{
		history.OK: {nil},
		history.Fail: {
			sqlState("40001"), // could not serialize access
			fmt.Errorf("commit: %w", sqlState("23505")), // a deferred constraint
			sqlState("22003"),
			sqlState("25P02"), // a statement has failed before
			errors.New("commit unexpectedly resulted in rollback"),
			mysql(1213, "40001"), // deadlock
			mysql(1205, "HY000"), // lock wait timeout
			errors.New("redis: transaction failed"),
			errors.New("READONLY You can't write against a read only replica"),
			&net.OpError{Op: "dial", Err: errors.New("connection refused")},
			unsent(true),
			fmt.Errorf("mine: %w", ErrRefused),
		},
		history.Info: {
			sqlState("57P01"),                 // terminated by the administrator
			sqlState("40003"),                 // statement completion unknown
			sqlState("08006"),                 // the connection has failed
			sqlState("08007"),                 // so that the outcome is unknown
			mysql(1927, "70100"),              // connection was killed
			mysql(1053, "08S01"),              // shutdown in progress
			errors.New("WRONGTYPE Operation"), // the others in MULTI took place
			&net.OpError{Op: "read", Err: errors.New("connection reset by peer")},
			unsent(false),
			errors.Join(unsent(true), context.Canceled),
			driver.ErrBadConn,
			context.DeadlineExceeded,
			sql.ErrTxDone,
		},
	} {
		for _, err := range all {
			require.Equal(t, want.String(), Outcome(err).String(), "%v", err)
		}
	}
}
