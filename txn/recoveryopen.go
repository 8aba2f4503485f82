package txn

import (
	"context"
	"errors"
	"slices"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/internal/link"
)

// The recovery scan acts on what this process has watched for Config.Grace, and garbage collection
// begins within two hours. A command or a function ends before either, so in last-resource mode
// Open does a bounded share of both.

const (
	// openBranches is how many branches Open resolves in each database.
	openBranches = 32
	// openRanges is how many expired range and marker rows Open deletes in each database. A short run
	// leaves one, and one more for each set of databases that it uses.
	openRanges = 8
	// settleTime is how long Open watches a branch before it looks for a decision. The branch of a
	// healthy service is gone by then.
	settleTime = 100 * time.Millisecond
	pollTime   = 20 * time.Millisecond
)

// recoverAtOpen only logs its errors, because the scan and the next Open try again.
func (c *serverless) recoverAtOpen(ctx context.Context) {
	ctx, cancel := c.optionalWork(ctx)
	defer cancel()
	up := slices.DeleteFunc(c.numbers(), func(rm uint8) bool { return c.away[rm] != nil })
	for _, rm := range up {
		if err := c.resolveOrphans(ctx, rm); err != nil {
			c.log.Warn("recovery in Open is incomplete", "database", rm, "err", err)
		}
	}
	for _, rm := range slices.Backward(up) { // a marker row can go only after its range
		if ctx.Err() != nil {
			return
		}
		if err := c.dropExpired(ctx, rm, openRanges); err != nil {
			c.log.Warn("cannot delete expired decision records", "database", rm, "err", err)
		}
	}
}

// orphan is a prepared branch that Open may resolve.
type orphan struct {
	held
	tx      core.TxID
	members core.Set
	outcome core.Value
}

// resolveOrphans resolves up to openBranches branches in one database.
func (c *serverless) resolveOrphans(ctx context.Context, rm uint8) error {
	orphans, err := c.listOrphans(ctx, rm)
	listed := time.Now()
	if err == nil {
		orphans, err = c.stillPrepared(ctx, rm, orphans, listed.Add(settleTime))
	}
	if err != nil {
		return err
	}
	var decided []orphan
	var failed error
	for _, o := range orphans {
		if o.outcome, err = c.decisionOf(ctx, o); err != nil {
			failed = err
		} else if o.outcome != core.NoValue {
			decided = append(decided, o)
		}
	}
	if len(decided) == 0 {
		return failed
	}
	// See leavingTime for what an earlier XA COMMIT can do (mutant open-ignores-leaving-time).
	decided, err = c.stillPrepared(ctx, rm, decided, listed.Add(decided[0].quarantine))
	if err != nil {
		return err
	}
	var ids []string
	for _, o := range decided {
		if err = c.databases[rm].finish(ctx, o.name, o.outcome == core.Committed); err != nil {
			failed = err
		} else {
			ids = append(ids, link.ID(o.tx, o.members))
		}
	}
	c.logInDoubt("recovered in-doubt transactions", rm, ids)
	return failed
}

// listOrphans returns a sample of the branches whose last resource this client reaches. It is
// random, so that branches which need an operator cannot starve the others.
func (c *serverless) listOrphans(ctx context.Context, rm uint8) (orphans []orphan, err error) {
	all, err := c.databases[rm].shows(ctx)
	for _, h := range all {
		p, members, ok := c.parseName(h.name)
		if !ok || p.rm != rm || !isServerless(p.tx) {
			continue
		}
		if last := lastresource.Decider(members).ID; c.databases[last] != nil && c.away[last] == nil {
			orphans = append(orphans, orphan{held: h, tx: p.tx, members: members})
		}
	}
	shuffle(orphans, c.config.random)
	return orphans[:min(len(orphans), openBranches)], err
}

// stillPrepared returns the branches that stay prepared until a time. It returns early if none do.
func (c *serverless) stillPrepared(
	ctx context.Context, rm uint8, orphans []orphan, until time.Time,
) ([]orphan, error) {
	for len(orphans) > 0 && time.Now().Before(until) {
		if !sleep(ctx, min(pollTime, time.Until(until))) {
			return nil, ctx.Err()
		}
		all, err := c.databases[rm].shows(ctx)
		if err != nil {
			return nil, err
		}
		orphans = slices.DeleteFunc(orphans, func(o orphan) bool {
			return !slices.ContainsFunc(all, func(h held) bool { return h.name == o.name })
		})
	}
	return orphans, nil
}

// decisionOf returns the decision for a branch, or NoValue.
//
// It writes an abort record only if the database says that the branch has been prepared for
// Config.Grace (mutant open-aborts-young-branch). That clock may jump, so it decides only when to
// ask: a jump can abort a healthy transaction or delay recovery, and cannot split a transaction.
//
// A record without its ID range is left to Client.Finish. It may be an operator's decision that not
// all participants have recorded yet.
func (c *serverless) decisionOf(ctx context.Context, o orphan) (core.Value, error) {
	db, must := c.databases[lastresource.Decider(o.members).ID], o.preparedFor >= c.config.Grace
	v, err := db.decided(ctx, o.tx, must)
	if errors.Is(err, errNoSource) { // the scan reports it
		return core.NoValue, nil
	}
	if err != nil || must || v == core.NoValue {
		return v, err
	}
	id, _ := rowOf(o.tx)
	if isKnown, err := db.knows(ctx, id); err != nil || !isKnown {
		return core.NoValue, err
	}
	return v, nil
}
