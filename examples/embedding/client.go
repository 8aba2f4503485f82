package main

import (
	"context"
	"fmt"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/driver"
)

// clientTimeout is how long the client waits before it retries.
const clientTimeout = 4 * retryAfter

// client commits one transaction at a time.
type client struct {
	layout *core.Layout
	net    *network
}

// commit returns the outcome of a transaction whose work is staged at all participants. recovered
// reports that the first response was "forgotten". After an error the outcome is unknown.
func (c *client) commit(
	ctx context.Context, tx core.TxID, members core.Set,
) (outcome core.Value, recovered bool, err error) {
	me := core.Role{Kind: core.Client, ID: 1}
	first := core.Role{Kind: core.RM, ID: members.First()}
	request := core.Message{Type: core.MsgRequest, From: me, To: first, Tx: tx, Members: members}
	// Val makes a leader look up the outcome even if the transaction is finished.
	query := core.Message{Type: core.MsgQuery, Val: core.Prepared, From: me, Tx: tx, Members: members}
	c.net.send(&request)
	retry := time.NewTicker(clientTimeout)
	defer retry.Stop()
	for attempt := 0; ; {
		select {
		case <-ctx.Done():
			return core.NoValue, recovered, fmt.Errorf("outcome unknown: %w", context.Cause(ctx))
		case <-retry.C:
			query.To = c.layout.Coordinator(attempt) // each leader in turn
			attempt++
			c.net.send(&request)
			c.net.send(&query)
		case bytes := <-c.net.inboxes[0]:
			switch m, _, err := driver.ParseMessage(bytes); {
			case err != nil || m.Tx != tx: // a late answer about an earlier transaction
			case m.Type == core.MsgCommit:
				return core.Committed, recovered, nil
			case m.Type == core.MsgAbort:
				return core.Aborted, recovered, nil
			case m.Type == core.MsgForgotten: // finished, either way: keep asking the leaders
				recovered = true
			}
		}
	}
}
