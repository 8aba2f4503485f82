package txn

import (
	"context"
	"slices"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// The servers may tell several services to commit one branch. For an hour after a failover, a
// service that has never seen the branch and finds it gone cannot tell "committed by another" from
// "lost". The servers can: they keep a transaction open until a service has accounted for each
// branch, either by committing it or by reporting its loss.

// isAccountedFor reports whether another service has told the servers that a branch is resolved
// (mutant hazard-ignores-servers). It needs the answers of a majority.
//
// It is false for this client's own transactions. The other service may have started after the
// failover, and then only this one knows that there was one.
func (c *served) isAccountedFor(ctx context.Context, m *core.Message) bool {
	c.mu.Lock()
	isOwn := c.lifeOf(link.Source(m.Tx)).source == link.Source(m.Tx)
	c.mu.Unlock()
	if isOwn {
		return false
	}
	dialers := make([]*link.Dialer, len(c.peers))
	for i := range dialers {
		dialers[i] = c.dialer(i + 1)
	}
	all, _ := link.AskAll(ctx, dialers, c.config.Cluster, link.AskStatus, c.config.AnswerTime)
	all = slices.DeleteFunc(all, func(st *link.Status) bool { return st == nil || !st.Ready })
	return len(all) >= c.layout.Majority() && !slices.ContainsFunc(all, func(st *link.Status) bool {
		return mayAwait(st, link.ID(m.Tx, m.Members), int(m.To.ID))
	})
}

// mayAwait reports whether a server may still wait for a branch that has been missing for
// unseenTime. The server lists only its oldest transactions.
func mayAwait(st *link.Status, id string, database int) bool {
	youngest := 0
	for _, open := range st.Transactions {
		if open.ID == id {
			return open.Outcome == "" || slices.Contains(open.Missing, database)
		}
		youngest = open.Seconds
	}
	return len(st.Transactions) < st.Open && youngest >= int(unseenTime.Seconds())/2
}
