package txn

import (
	"context"
	"time"
)

// addFinally adds 1 to the request's row of the second database in Tx.Finally, and notes what was
// there. Some functions ignore their context and outlast Grace, so that recovery overtakes them.
func (c *simClient) addFinally(tx *Tx, q *simRequest, saw *int) error {
	return tx.Finally(c.dbs[1], func(ctx context.Context) (err error) {
		if tx.branches[2].overlap != nil {
			c.count("overlapped")
		}
		if q.at/time.Millisecond%8 == 0 {
			time.Sleep(2 * c.client.config.Grace)
			ctx = context.WithoutCancel(ctx)
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, c.client.config.AnswerTime)
			defer cancel()
		}
		b := tx.branchIn(c.dbs[1]).(*simTx)
		if *saw, err = b.get(ctx, q.row); err == nil {
			err = b.put(ctx, q.row, *saw+1)
		}
		if err == nil && q.kind == "regret" {
			return errGaveUp
		}
		return err
	})
}
