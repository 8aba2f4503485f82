package txn

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Recovery sends statements that no commit sends, so a missing privilege would first show after a
// crash. The client therefore runs them when it admits a database, on rows that do not exist.

// unrecoverableError says that recovery cannot work in a database until an operator acts.
type unrecoverableError struct {
	err    error
	remedy string
}

func (e *unrecoverableError) Error() string {
	return fmt.Sprintf("recovery cannot work: %v: %s", e.err, e.remedy)
}

func (e *unrecoverableError) Unwrap() error { return e.err }

func isUnrecoverable(err error) bool { return errors.As(err, new(*unrecoverableError)) }

// schemaRemedy is for a statement that a database rejects although the user has the privileges.
const schemaRemedy = "compare its tables and settings with \"The schema\" in " +
	"docs/transactions/recovery.md"

// deleteNoRange returns the statements of keeper.dropSource for a range that cannot exist.
func deleteNoRange() []string {
	return []string{
		"delete from paxoscommit.source where id = 0",
		"delete from paxoscommit.decision where source = 0",
	}
}

var errNotChecked = errors.New("the statements of recovery have not run yet")

// admitRecovery refuses a database in which recovery cannot work, if it is new to this cluster. It
// runs before register, because otherwise the next Open would find the database in use (mutant
// recovery-checked-after-register). A database in use is admitted, because refusing it would turn a
// latent fault into an outage.
func (c *Client) admitRecovery(ctx context.Context, rm uint8) error {
	ctx, cancel := c.optionalWork(ctx)
	defer cancel()
	c.mu.Lock()
	name, bits := c.who[rm], c.bits[rm]
	c.recovery[rm].checkErr = errNotChecked
	c.mu.Unlock()
	db, isNew := c.databases[rm], false
	err := db.register(ctx, c.config.Cluster, func(r *registry) error { // creates the tables
		r.random, isNew = c.config.random, len(r.uses) == 0
		return r.identify(name, bits)
	})
	if err != nil && (len(c.config.Servers) == 0 || !errors.As(err, new(*unregisteredError))) {
		return nil // a later step of Open reports it if it lasts, and otherwise the first scan checks
	}
	isNew = isNew && err == nil
	if err = c.checkRecovery(ctx, rm); isNew && isUnrecoverable(err) {
		// A user who could not register the cluster may still have written ID ranges.
		if ranges, e := db.oldSources(ctx, c.config.Cluster, anyAge, 1); e == nil && len(ranges) == 0 {
			return err
		}
	}
	c.logRecoveryCheck(rm, err)
	return nil
}

// checkRecovery runs the statements of recovery, and keeps the result for Stats.
func (c *Client) checkRecovery(ctx context.Context, rm uint8) error {
	err := c.databases[rm].checkRecovery(ctx, len(c.config.Servers) == 0)
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.recovery[rm]
	switch {
	case err == nil: // the statements include a scan
		r.checkErr, r.lastScan = nil, time.Now()
	case isUnrecoverable(err) || !isUnrecoverable(r.checkErr): // a timeout must not hide the remedy
		r.checkErr = err
	}
	return err
}

// recheckRecovery repeats the check if it or a recovery job has failed.
func (c *Client) recheckRecovery(ctx context.Context, rm uint8) {
	c.mu.Lock()
	r := c.recovery[rm]
	hasFailed := r.checkErr != nil || r.hasFailedJob
	r.hasFailedJob = false
	c.mu.Unlock()
	if hasFailed {
		c.logRecoveryCheck(rm, c.checkRecovery(ctx, rm))
	}
}

func (c *Client) logRecoveryCheck(rm uint8, err error) {
	switch {
	case isUnrecoverable(err):
		c.log.Error("recovery cannot work: locks or decision records may pile up",
			"database", rm, "err", err)
	case err != nil:
		c.log.Warn("recovery check failed; retrying", "database", rm, "err", err)
	}
}

// optionalWork returns the context for a step of Open whose timeout is no error. The step gets
// Config.AnswerTime, but at most two thirds of the time that the caller has left.
func (c *Client) optionalWork(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := c.config.AnswerTime
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/3*2)
	}
	return context.WithTimeout(ctx, limit)
}
