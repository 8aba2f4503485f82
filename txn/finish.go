package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// Finish waits until no database holds a transaction any more, and returns what Outcome returns.
// The client finishes the transaction in the background, like any that a dead service has left.
//
// If neither servers nor databases remember the outcome, Finish asks choose whether to commit or to
// roll back. Every database records the choice before any of them applies it. So all end alike,
// even if this process dies or a second person chooses otherwise. After a failure, call Finish
// again. All databases of the transaction must answer; use Retired for one that never comes back.
//
// A client without Config.Servers assumes that the servers of a transaction are gone for good, and
// asks choose.
func (c *Client) Finish(
	ctx context.Context, id string, choose func(Doubt) (commit bool, err error),
) error {
	tx, members, err := link.ParseID(id)
	if err != nil {
		return fmt.Errorf("txn: %w", err)
	}
	v, s, err := c.holders(ctx, tx, members)
	if err != nil {
		return err
	}
	_, isByHand, err := v.row(ctx, s)
	if err != nil {
		return err
	}
	if isByHand = isByHand || !isServerless(tx) && len(c.config.Servers) == 0; !isByHand {
		asking, cancel := context.WithTimeout(ctx, c.config.Grace+c.config.AnswerTime)
		err = c.Outcome(asking, id)
		cancel()
	}
	switch {
	case isByHand || errors.Is(err, ErrForgotten) && len(s.names) > 0:
		return c.finishByHand(ctx, v, s, choose)
	case err != nil && !errors.Is(err, ErrAborted):
		return err
	}
	for outcome := err; ; {
		if _, s, err = c.holders(ctx, tx, members); err == nil && !c.reaches(s.waits()) {
			return outcome
		}
		select {
		case <-time.After(200 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("txn: it is not over in time: %w", errors.Join(ctx.Err(), err))
		}
	}
}

// reaches tells whether this client has any of these databases.
func (c *Client) reaches(set core.Set) bool {
	for rm := range c.databases {
		if set.Has(rm) {
			return true
		}
	}
	return false
}

// holders returns what the databases and servers show of a transaction. It returns an error if
// another cluster has prepared it, because this client must not finish it then.
func (c *Client) holders(
	ctx context.Context, tx core.TxID, members core.Set,
) (*view, *suspect, error) {
	v, err := newView(ctx, c.config)
	if err == nil {
		err = v.lookOnce(ctx)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, s := range v.all {
		if s.tx == tx && s.members == members && !s.isOurs {
			return nil, nil, fmt.Errorf("txn: another cluster has prepared %s: %s", link.ID(tx, members),
				s.cluster)
		}
	}
	return v, v.suspect(c.config.Cluster, true, tx, members), nil
}

func (c *Client) finishByHand(
	ctx context.Context, v *view, s *suspect, choose func(Doubt) (bool, error),
) error {
	for set := s.members; set != 0; set &= set - 1 {
		if c.databases[set.First()] == nil {
			return fmt.Errorf("txn: database %d takes part, and may have committed it: name it too",
				set.First())
		}
	}
	outcome, _, err := v.row(ctx, s)
	commit := outcome == link.BecameCommitted
	switch {
	case err != nil || outcome != "":
	case len(s.names) == 0: // it is over, and no person has decided it
		return ErrForgotten
	default:
		commit, err = choose(v.doubt(ctx, s))
	}
	// The last database records the choice first. If it has one already, the others get that one.
	for rm := uint8(core.MaxRMs); rm > 0 && err == nil; rm-- {
		if s.members.Has(rm) && !isRetired(c.databases[rm]) {
			commit, err = c.record(ctx, rm, s.tx, commit)
		}
	}
	if err != nil {
		return err
	}
	c.log.Warn("a person ends what nothing remembers", "tx", link.ID(s.tx, s.members),
		"commit", commit)
	for rm, name := range s.names {
		if err = c.databases[rm].finish(ctx, name, commit); err != nil {
			return fmt.Errorf("txn: database %d has not finished it, try again: %w", rm, err)
		}
	}
	if !commit {
		return ErrAborted
	}
	return nil
}

// record writes a person's decision into a database, and returns the decision that the database
// holds afterwards. The two differ if a second person was faster.
func (c *Client) record(
	ctx context.Context, rm uint8, tx core.TxID, commit bool,
) (isCommitted bool, err error) {
	db, committed := c.databases[rm], 0
	if commit {
		committed = 1
	}
	source, seq := rowOf(tx)
	row := fmt.Sprintf("insert into paxoscommit.decision (source, seq, committed) values (%d, %d, %d)",
		source, seq, committed)
	_, wrong := db.query(ctx, row)
	if isNoTable(wrong) || isNumber(wrong, noDatabase, noTable) {
		if wrong = db.createTables(ctx); wrong == nil {
			_, wrong = db.query(ctx, row)
		}
	}
	v, err := db.decided(ctx, tx, false)
	if err == nil && v == core.NoValue {
		err = wrong
	}
	if err != nil {
		return false, fmt.Errorf("txn: database %d does not write the decision down: %w", rm, err)
	}
	return v == core.Committed, nil
}
