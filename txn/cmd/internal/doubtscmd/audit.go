package doubtscmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxoscommit/txn"
	"paxoscommit/txn/internal/audit"
)

// audit lists the branches that the databases have lost. It shows the rows of earlier audits even
// if its own is incomplete.
func (c *command) audit(ctx context.Context) (int, error) {
	up, down := reachable(ctx, c.databases)
	up, suspects := c.dropSuspects(ctx, up) // the client of an audit writes, and recovers
	maps.Copy(down, suspects)
	request := audit.Request{Since: c.since, OnPage: c.newProgress()}
	auditErr := c.runAudit(audit.WithRequest(ctx, &request), up)
	switch {
	case errors.Is(auditErr, errNotRetired):
		return exitUsage, auditErr
	case len(down) > 0: // readLosses reports those; the audit would advise to retire them
		auditErr = request.NewTables
	case errors.Is(auditErr, errUnknownCluster):
		return exitUsage, auditErr
	}
	losses, readErr := c.readLosses(ctx, down)
	incomplete := errors.Join(auditErr, readErr)

	report := newAuditReport(losses, incomplete)
	report.setResults(request)
	write := report.writeText
	if c.json {
		write = report.writeJSON
	}
	if err := write(c.out); err != nil {
		return exitUnknown, err
	}
	return report.code, incomplete
}

// progressPause is the least time between two lines of progress.
const progressPause = 3 * time.Second

// newProgress returns an audit.Request.OnPage that prints the total. A receipt is compared with
// each other writer, and twice if it is old, so the total can exceed the number of rows.
func (c *command) newProgress() func(int) {
	total, printed := 0, time.Now()
	return func(receipts int) {
		total += receipts
		if time.Since(printed) >= progressPause {
			printed = time.Now()
			c.warnf("auditing: %d comparisons of receipts so far", total)
		}
	}
}

// readLosses returns the unrepaired rows of all databases, and an error for each that is down or
// cannot be read.
func (c *command) readLosses(ctx context.Context, down map[int]error) ([]loss, error) {
	all := []loss{} // not null in JSON
	var failures []error
	for _, db := range c.databases {
		var rows []loss
		err := down[db.number]
		if err == nil {
			rows, err = db.losses(ctx, c.config.Cluster)
		}
		if err != nil {
			failures = append(failures, fmt.Errorf("txn: cannot read database %d: %w", db.number, err))
		}
		all = append(all, rows...)
	}
	return all, errors.Join(failures...)
}

// runAudit calls Client.Audit. If no database has receipts it opens no client, and writes nothing.
func (c *command) runAudit(ctx context.Context, up []database) error {
	if err := c.checkAuditable(ctx, up); err != nil {
		return err
	}
	// The audit needs no servers, and must not tell them that a database is retired.
	if len(c.retired) > 0 || !c.serversAccept(ctx) {
		c.config.Servers, c.config.TLS = nil, nil
	}
	client, err := c.open(ctx, up, nil)
	if err != nil {
		return err
	}
	defer client.Close(ctx) //nolint:errcheck // it has begun no transaction
	_, err = client.Audit(ctx)
	return errors.Join(c.checkAllOpened(client, up), err)
}

// checkAuditable returns an error unless a database has the table of receipts, and all agree with
// --retired.
func (c *command) checkAuditable(ctx context.Context, up []database) error {
	hasReceipts := false
	for _, db := range up {
		hasTable, err := db.hasTable(ctx, "receipt")
		if err == nil {
			err = c.checkRetired(ctx, db)
		}
		if err != nil {
			return fmt.Errorf("txn: database %d: %w", db.number, err)
		}
		hasReceipts = hasReceipts || hasTable
	}
	if !hasReceipts {
		return errors.New("txn: no database has a table paxoscommit.receipt that this user may read: " +
			"only services with Config.Receipts can be audited")
	}
	return nil
}

// checkAllOpened returns an error if the client has left out a database that is not of the cluster.
// The right database of that number may have receipts that all others lack.
func (c *command) checkAllOpened(client *txn.Client, up []database) error {
	opened := client.DatabaseStats()
	for _, db := range up {
		if !slices.ContainsFunc(opened, func(s txn.DatabaseStats) bool { return s.Number == db.number }) {
			return fmt.Errorf("txn: database %d does not know cluster %q: correct or remove its line, "+
				"or start a service that uses it", db.number, c.config.Cluster)
		}
	}
	return nil
}

// hasSwallowedAudit tells "--cluster $UNSET audit" from a cluster that is named audit.
func (c *command) hasSwallowedAudit(ctx context.Context) bool {
	return c.config.Cluster == "audit" && !slices.ContainsFunc(c.databases, func(db database) bool {
		names, err := db.clusters(ctx)
		return err != nil || slices.Contains(names, "audit")
	})
}
