package txn

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"
)

// A service that Open refuses in each restart would never free the locks of its last crash. So a
// second client, which only recovers, runs before Open returns its error (mutant
// refusal-strands-locks).

// databasesToRecover returns the databases that hold the cluster's prepared branches, or their ID
// ranges. So a database that is new to the cluster stays new. A replica is left out, because it may
// lack a decision of its primary (mutant refusal-recovers-on-replica).
func (r *registry) databasesToRecover(ctx context.Context) (set core.Set) {
	limited, cancel := bestEffortContext(ctx, r.timeouts.answerTime(r.all()))
	defer cancel()
	prepared, _ := r.listPrepared(limited) // a database that fails is one that cannot be recovered
	for _, x := range prepared {
		set = set.With(x.Database)
		last := lastResourceOf(x.Participants)
		if !xid.IsLastResource(x.Tx) || set.Has(last) || !r.isUp(last) {
			continue
		}
		rangeID, _ := xid.RecordKey(x.Tx)
		if hasRange, _ := r.decisionLog(last).HasRange(limited, rangeID); hasRange {
			set = set.With(last)
		}
	}
	if set == 0 {
		return 0
	}
	for num, refusal := range r.runInAll(ctx, r.refuseReplica) {
		if refusal != nil {
			set = set.Without(uint8(num))
		}
	}
	return set
}

// listPrepared returns the prepared branches that have the cluster's name, with any suffix. After
// an error it returns those of the other databases.
func (r *registry) listPrepared(ctx context.Context) ([]xid.XID, error) {
	var lists [core.MaxRMs + 1][]xid.XID
	errs := r.runInAll(ctx, func(ctx context.Context, num uint8) error {
		all, err := r.managers[num].ListPrepared(ctx)
		for _, b := range all {
			x, ok := xid.Parse(b.XID)
			name, _, _ := strings.Cut(x.Cluster, ".")
			if ok && name == r.config.Cluster && x.Database == num {
				lists[num] = append(lists[num], x)
			}
		}
		return err
	})
	return slices.Concat(lists[:]...), errors.Join(errs[:]...)
}

// recoverBeforeRefusal recovers in those of these databases that it can use. It returns an error if
// a branch may stay prepared.
func recoverBeforeRefusal(ctx context.Context, config Config, set core.Set) (err error) {
	config.isRefused, config.Receipts = true, 0
	for set != 0 {
		config.Databases = slices.DeleteFunc(slices.Clone(config.Databases), func(db Database) bool {
			return !set.Has(uint8(db.manager().Number()))
		})
		last := recoverOnce(ctx, config)
		err = cmp.Or(err, last)
		var unusable *rm.UnusableError
		if !errors.As(last, &unusable) {
			break
		}
		set = set.Without(uint8(unusable.Number))
	}
	return err
}

// recoverOnce leaves a part of the caller's time for closing the client's connections.
func recoverOnce(ctx context.Context, config Config) error {
	c, err := newClient(ctx, config)
	if err != nil {
		return err
	}
	share, cancel := shareOfDeadline(ctx)
	defer cancel()
	limited, cancel := context.WithTimeout(share, maxTimeout) // the servers may be silent
	defer cancel()
	if err = c.start(limited); err == nil {
		c.startBackground()
		err = c.awaitRecovery(share)
	}
	c.dispatcher.stop(true)
	return cmp.Or(c.release(ctx), err)
}

// awaitRecovery waits until the scans have resolved the branches that are prepared now, or until
// they make no more progress. It ignores later branches, which belong to running services.
func (c *Client) awaitRecovery(ctx context.Context) (unreachable error) {
	r := c.databases
	var awaited map[xid.XID]bool
	for progressed := time.Now(); time.Since(progressed) < 2*r.timeouts.outcomeTime(r.all()); {
		limited, cancel := context.WithTimeout(ctx, r.timeouts.answerTime(r.all()))
		prepared, err := r.listPrepared(limited)
		cancel()
		if err == nil {
			left := map[xid.XID]bool{}
			for _, x := range prepared {
				if awaited[x] || (awaited == nil && r.canRecover(x)) {
					left[x] = true
				} else if awaited == nil {
					unreachable = errors.New("the outcome of a branch is out of reach")
				}
			}
			if len(left) == 0 {
				return unreachable
			}
			if len(left) < len(awaited) {
				progressed = time.Now()
			}
			awaited = left
		}
		if !sleep(ctx, c.config.Grace/10) {
			break
		}
	}
	return errors.New("recovery did not finish in the time of Open")
}

// canRecover reports whether a branch is this cluster's, and the client reaches its outcome.
func (r *registry) canRecover(x xid.XID) bool {
	if xid.IsLastResource(x.Tx) {
		return r.isUp(lastResourceOf(x.Participants))
	}
	_, suffix, _ := strings.Cut(x.Cluster, ".")
	return r.config.hasServers() && suffix == r.namespace(x.Database).Suffix
}
