package doubtscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn"
)

// retire resolves the transactions that wait for a permanently lost database.
func (c *command) retire(ctx context.Context, arg string) (int, error) {
	number, err := strconv.Atoi(arg)
	if err != nil || number < 1 || number > core.MaxRMs {
		return exitUsage, fmt.Errorf("invalid database number %q: want 1 to %d", arg, core.MaxRMs)
	}
	up, down := reachable(ctx, c.databases)
	if slices.ContainsFunc(up, func(db database) bool { return db.number == number }) {
		return exitUsage, fmt.Errorf("database %d responds: retire only one that is permanently lost",
			number)
	}
	_, isListed := down[number]
	delete(down, number)
	for other, err := range down {
		return exitUnknown, fmt.Errorf("database %d must respond too: %w", other, err)
	}
	if err := c.confirm(number, isListed); err != nil {
		return exitUsage, fmt.Errorf("database %d was not retired: %w", number, err)
	}
	c.retiring = number
	c.config.Databases = append(handles(up), txn.Retired(number))
	// The list only helps to recognize the cluster's databases. drain reports a failing scan.
	list, _ := txn.Doubts(ctx, c.config)
	client, err := c.open(ctx, up, list)
	switch {
	case errors.Is(err, errUnknownCluster):
		return exitUsage, fmt.Errorf("database %d was not retired: %w", number, err)
	case err != nil:
		return exitUnknown, err
	}
	defer client.Close(ctx) //nolint:errcheck // it has begun no transaction
	return c.drain(ctx, client)
}

// confirm makes the operator confirm that the database is lost. If the database is not in the
// --databases file, this command could not check that it is down. It may be a healthy custom
// resource manager, which the file cannot name.
func (c *command) confirm(number int, isListed bool) error {
	if c.yes {
		return nil
	}
	if !isListed {
		fmt.Fprintf(c.out, "Database %d is not in --databases, so this command cannot check that it is "+
			"down.\nDo not retire a database or a custom resource manager that still exists.\n", number)
	}
	answer, err := c.prompt(fmt.Sprintf("Retiring gives up the branches of database %d, and no "+
		"service may use it again.\nType its number to confirm: ", number))
	if err == nil && answer != strconv.Itoa(number) {
		err = errors.New("the confirmation does not match")
	}
	return err
}

// drain resolves transactions until none waits for the retired database.
func (c *command) drain(ctx context.Context, client *txn.Client) (int, error) {
	number, reported := c.retiring, map[string]bool{}
	for start := time.Now(); ; {
		list, err := client.Doubts(ctx)
		list = slices.DeleteFunc(list, func(d txn.Doubt) bool {
			return !slices.Contains(d.Databases, number)
		})
		switch {
		case err != nil:
			return exitUnknown, err
		case len(list) == 0:
			fmt.Fprintf(c.out, "database %d is retired: no transaction waits for it\n", number)
			return exitDone, nil
		case time.Since(start) > resolveTimeout:
			return exitDoubts, fmt.Errorf("%d transactions still wait for database %d: remove it from the "+
				"configuration of all services, and try again", len(list), number)
		}
		for _, d := range list {
			outcome, err := c.resolve(ctx, client, d)
			if err != nil {
				return exitDoubts, fmt.Errorf("%s: %w", d.ID, err)
			}
			if !reported[d.ID] {
				reported[d.ID] = true
				fmt.Fprintf(c.out, "%s: %s, without database %d\n", d.ID, outcome, number)
			}
		}
	}
}
