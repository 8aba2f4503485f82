package doubtscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxoscommit/internal/link"
)

// Each server learns of a retirement only from a client, and otherwise waits for the database
// forever. So retire succeeds only after it has asked every server (mutant retire-skips-servers).

// awaitServers waits until no server waits for the retired database. The client of this command may
// still be connecting to some of them. begun is when the command started.
func (c *command) awaitServers(ctx context.Context, begun time.Time) error {
	for end := time.Now().Add(2 * link.MaxSync); ; {
		err := c.checkServers(ctx, begun)
		if err == nil || time.Now().After(end) {
			return err
		}
		select {
		case <-time.After(time.Second / 4):
		case <-ctx.Done():
			return err
		}
	}
}

func (c *command) checkServers(ctx context.Context, begun time.Time) error {
	all, errs := c.askServers(ctx)
	for i, err := range errs {
		if err == nil {
			err = checkReleased(all[i], c.retiring, time.Since(begun))
		}
		if err != nil {
			return fmt.Errorf("server %d may still wait for database %d: %w. Run this again once status "+
				"exits with 0", i+1, c.retiring, err)
		}
	}
	return nil
}

// checkReleased returns an error unless a status shows that its server no longer waits for a
// database. No service has used that database during the elapsed time.
func checkReleased(st *link.Status, number int, elapsed time.Duration) error {
	waits := func(t link.Open) bool { // an undecided one will wait for all of its databases
		return slices.Contains(t.Missing, number) ||
			(t.Outcome == "" && (t.Provisional || slices.Contains(t.Databases, number)))
	}
	// A list that was cut off may be shorter than its limit: it omits those that wait for nobody.
	listed := len(st.Transactions)
	mayOmitOld := st.Open > link.MaxListed &&
		(listed == 0 || st.Transactions[listed-1].Seconds >= int(elapsed.Seconds()))
	switch {
	case !st.Ready:
		return fmt.Errorf("it is not ready: %s", st.Why)
	case slices.Contains(st.Databases, number):
		return errors.New("it has not recorded the retirement")
	case slices.ContainsFunc(st.Transactions, waits):
		return errors.New("it still has an open transaction of that database")
	case mayOmitOld:
		return fmt.Errorf("it lists only the oldest of its %d open transactions, so resolve those first",
			st.Open)
	}
	return nil
}

// checkNoServers returns an error if a catalog shows that the cluster has used Paxos Commit mode.
func (c *command) checkNoServers(ctx context.Context, up []database) error {
	for _, db := range up {
		var cluster string
		hasServers := false
		err := db.scan(ctx, "clusters", "select cluster from paxoscommit.clusters where servers <> ''",
			func() { hasServers = hasServers || cluster == c.config.Cluster }, &cluster)
		if err != nil {
			return fmt.Errorf("database %d: read paxoscommit.clusters: %w", db.number, err)
		}
		if hasServers {
			return fmt.Errorf("the cluster's servers may still wait for database %d: run this again "+
				"with --servers, or with --lost-servers if they are permanently gone", c.retiring)
		}
	}
	return nil
}
