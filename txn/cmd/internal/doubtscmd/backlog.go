package doubtscmd

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"paxoscommit/txn"
)

// minBacklog is how many transactions txn.Open resolves by itself. For more, finish shares one
// scan, because each call of Client.Finish lists all prepared branches twice.
const minBacklog = 32

// applied holds the outcomes that the command's client has applied to a branch.
type applied struct {
	mu       sync.Mutex
	outcomes map[string]string // by transaction ID
	latest   time.Time
}

// observe is a txn.Hook.
func (a *applied) observe(ctx context.Context, _ txn.Event) (context.Context, func(txn.Event)) {
	outcomes := map[txn.Phase]string{txn.PhaseCommitPrepared: committed, txn.PhaseRollback: aborted}
	return ctx, func(e txn.Event) {
		if outcome, ok := outcomes[e.Phase]; ok && e.Err == nil {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.outcomes[e.ID], a.latest = outcome, time.Now()
		}
	}
}

// await returns the outcomes once they cover the list, or recovery has stalled.
func (a *applied) await(ctx context.Context, list []txn.Doubt) map[string]string {
	for begun := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		a.mu.Lock()
		outcomes, idle := maps.Clone(a.outcomes), min(time.Since(a.latest), time.Since(begun))
		a.mu.Unlock()
		isPending := func(d txn.Doubt) bool { return outcomes[d.ID] == "" }
		if !slices.ContainsFunc(list, isPending) || idle > probeTimeout || ctx.Err() != nil {
			return outcomes
		}
	}
}

// awaitBacklog returns the outcomes of those transactions of a long list that the client's own
// recovery completes. The others need Client.Finish.
//
// Invariant: a transaction is complete if a scan that began after its outcome was known finds no
// branch (mutant backlog-skips-scan). Client.Finish requires the same of a scan of its own. A late
// prepare can follow either scan, and recovery then rolls it back.
//
// An abort may be a split, which only its receipts show (mutant backlog-ignores-receipts).
func (c *command) awaitBacklog(
	ctx context.Context, client *txn.Client, up []database, list []txn.Doubt,
) map[string]string {
	if len(list) <= minBacklog {
		return nil
	}
	outcomes := c.applied.await(ctx, list)
	left, err := client.Doubts(ctx)
	if err != nil {
		return nil
	}
	for _, d := range left {
		delete(outcomes, d.ID)
	}
	mayHaveReceipts := slices.ContainsFunc(up, func(db database) bool {
		ok, err := db.hasTable(ctx, "receipt")
		return ok || err != nil
	})
	if mayHaveReceipts {
		maps.DeleteFunc(outcomes, func(_, outcome string) bool { return outcome == aborted })
	}
	return outcomes
}
