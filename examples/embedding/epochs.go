package main

import (
	"context"
	"errors"
	"fmt"
	"math"

	"paxoscommit/core"
)

// minEpochLength is how many IDs an epoch lasts despite a gap. A gap costs the shards memory for
// each later ID of its epoch, but with a new epoch for each gap, a long outage would use them all.
const minEpochLength = 1000

// A claim reserves the transaction IDs of one origin and epoch, once a majority of the servers has
// granted it. So no ID is used twice, even if a client is replaced, restored or started twice.
type claim struct {
	Origin, Epoch uint16
	Owner         string // random for each start of a client
}

// grantEpoch lets a server grant each epoch to at most one owner.
func (n *node) grantEpoch(m epochRequest) {
	if m.Claim.Epoch > n.claims[m.Claim.Origin].Epoch {
		n.write(record{Granted: &m.Claim})
	}
	n.reply(epochReply{m.Server, n.claims[m.Claim.Origin]})
}

// newID returns an ID that is higher than all earlier ones of this client's number.
func (c *client) newID(ctx context.Context) (core.TxID, error) {
	if c.next.Seq == 0 || (c.hasGap && c.next.Seq > minEpochLength) {
		if err := c.claimEpoch(ctx); err != nil {
			return core.TxID{}, err
		}
		c.next = core.TxID{Origin: c.claim.Origin, Epoch: c.claim.Epoch, Seq: 1}
		c.claim.Epoch++
		c.hasGap = false
	}
	tx := c.next
	c.next.Seq++
	return tx, nil
}

// claimEpoch raises c.claim until a majority of the servers has granted it.
func (c *client) claimEpoch(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stageTimeout)
	defer cancel()
	send := func(int) {
		for server := range core.FullSet(servers).All() {
			c.net.send(epochRequest{server, c.claim})
		}
	}
	for c.claim.Epoch < math.MaxUint16 { // the last epoch stays unused, so that none wraps around
		var granted core.Set
		for m := range exchange[epochReply](ctx, c.net, send) {
			if m.Claim == c.claim {
				granted = granted.With(m.Server)
			} else if m.Claim.Epoch >= c.claim.Epoch { // another owner has it: try a higher one
				c.claim.Epoch = m.Claim.Epoch + 1
				break
			}
			if granted.Len() >= layout.Majority() {
				return nil
			}
		}
		if ctx.Err() != nil {
			return errors.New("no majority of the servers replies: are they up, with this client in -peers?")
		}
	}
	return fmt.Errorf("client%d has used all its epochs: use another client", c.claim.Origin)
}
