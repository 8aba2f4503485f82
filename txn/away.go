package txn

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"

	"paxoscommit/core"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// A service starts even if a database is down, so that it can work with the other databases and
// finish what dead services have left in them. Client.away holds the databases that were down,
// until they are back.

// admit checks a database, and records in it that this cluster uses it. If the database cannot be
// reached, isDown is true for the error.
func (c *Client) admit(ctx context.Context, rm uint8) error {
	err := c.check(ctx, rm)
	if err == nil {
		err = c.admitRecovery(ctx, rm)
	}
	if err == nil {
		err = c.register(ctx, rm)
	}
	return err
}

func (c *Client) check(ctx context.Context, rm uint8) error {
	ctx, cancel := context.WithTimeout(ctx, c.config.AnswerTime)
	defer cancel()
	who, err := c.databases[rm].check(ctx, c.log, c.taskOf(rm))
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.who[rm] = who
	}
	return err
}

// admitAll returns an error if a database cannot take part, or none can be reached. The error names
// all such databases, so that an operator can mend them in one go. admitAll writes the numbers into
// the databases only after the checks have passed, because the operator may still change the
// numbers.
func (c *Client) admitAll(ctx context.Context) error {
	var down []error
	for _, step := range []func(context.Context, uint8) error{
		c.check, c.checkNumber, c.admitRecovery, c.register,
	} {
		var refused []error
		for _, rm := range c.numbers() {
			if c.away[rm] != nil {
				continue
			}
			if isRetired(c.databases[rm]) {
				c.bare = c.bare.With(rm)
			}
			err := step(ctx, rm)
			if err == nil {
				continue
			}
			named := fmt.Errorf("database %d: %w", rm, err)
			switch {
			case ctx.Err() != nil:
				return named
			case isDown(err):
				c.away[rm], down = err, append(down, named)
			default:
				refused = append(refused, named)
			}
		}
		if len(refused) > 0 {
			return errors.Join(refused...)
		}
	}
	if len(down) == len(c.databases) {
		return errors.Join(down...)
	}
	for _, rm := range slices.Sorted(maps.Keys(c.away)) {
		c.log.Error("a database is down: transactions that need it fail until it is back",
			"database", rm, "err", c.away[rm])
	}
	return nil
}

// comeBack admits a database that was down, if it is back.
func (c *Client) comeBack(ctx context.Context, rm uint8) error {
	if c.whyAway(core.SetOf(rm)) == nil {
		return nil
	}
	if err := c.admit(ctx, rm); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.away, rm)
	c.log.Info("a database is back", "database", rm)
	return nil
}

// whyAway returns an error if one of these databases was down when the service started, and has not
// come back.
func (c *Client) whyAway(members core.Set) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for s := members; s != 0; s &= s - 1 {
		if err := c.away[s.First()]; err != nil {
			return fmt.Errorf("database %d is down since this service has started: %w", s.First(), err)
		}
	}
	return nil
}

// isDown tells whether nothing answers at the address of a database, or the database is still
// starting. A database that refuses the service is not down.
func isDown(err error) bool {
	var broken net.Error
	switch stateOf(err) {
	case "57P03": // PostgreSQL is starting or recovering
		return true
	case "":
		return errors.As(err, &broken) || errors.As(err, new(*pgconn.ConnectError)) ||
			errors.Is(err, context.DeadlineExceeded) || errors.Is(err, io.ErrUnexpectedEOF) ||
			errors.Is(err, mysql.ErrInvalidConn) || errors.Is(err, driver.ErrBadConn)
	}
	return false
}
