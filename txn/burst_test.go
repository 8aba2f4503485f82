package txn

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"
)

// burstPool is a last resource that loses the response to each commit, and watches its lookups.
type burstPool struct {
	*labPool
	lookups, running, overlapped, interrupted atomic.Int64
}

func (p *burstPool) manager() rm.Manager { return p }

func (p *burstPool) Begin(ctx context.Context, name string) (rm.Branch, error) {
	b, err := p.labPool.Begin(ctx, name)
	return ambiguousBranch{b}, err
}

func (p *burstPool) Decision(ctx context.Context, tx core.TxID, must bool) (core.Value, error) {
	if p.lookups.Add(1); p.running.Add(1) > 1 {
		p.overlapped.Add(1)
	}
	defer p.running.Add(-1)
	v, err := p.labPool.Decision(ctx, tx, must)
	if ctx.Err() != nil {
		p.interrupted.Add(1)
	}
	return v, err
}

type ambiguousBranch struct{ rm.Branch }

func (b ambiguousBranch) CommitWithDecision(ctx context.Context, tx core.TxID) error {
	return errors.Join(b.Branch.(rm.Decider).CommitWithDecision(ctx, tx), errors.New("no response"))
}

// runBurstLab also passes a function that commits a transaction, and returns its ID.
func runBurstLab(
	t *testing.T, test func(t *testing.T, c *Client, p *burstPool, commit func() (string, error)),
) {
	t.Helper()
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		ctx, p := within(t, time.Hour), &burstPool{labPool: l.silentPools()[1].labPool}
		client, err := Open(ctx, Config{
			Cluster: "sim", Databases: []Database{p}, random: l.host.Random,
			Log: slog.New(slog.DiscardHandler),
		})
		require.NoError(t, err)
		l.stops = append(l.stops, func() { l.close(client) }, p.end)
		test(t, client, p, func() (id string, err error) {
			err = client.Do(ctx, []Database{p}, func(tx *Tx) error { id = tx.ID(); return nil })
			return id, err
		})
	})
}

func TestAmbiguousCommitsTakeTurnsOnRecoveryConnection(t *testing.T) {
	runBurstLab(t, func(t *testing.T, _ *Client, p *burstPool, commit func() (string, error)) {
		var g errgroup.Group
		for range 100 {
			g.Go(func() error { _, err := commit(); return err })
		}
		require.NoError(t, g.Wait())
		require.EqualValues(t, 100, p.lookups.Load())
		require.Zero(t, p.overlapped.Load())
	})
}

// TestOutcomeCallsTakeTurnsOnRecoveryConnection: most callers give up, and interrupt no request.
func TestOutcomeCallsTakeTurnsOnRecoveryConnection(t *testing.T) {
	runBurstLab(t, func(t *testing.T, client *Client, p *burstPool, commit func() (string, error)) {
		id, err := commit()
		require.NoError(t, err)
		time.Sleep(time.Second)
		var g errgroup.Group
		for range 100 {
			g.Go(func() error { return client.Outcome(within(t, 5*labDelay), id) })
		}
		require.ErrorIs(t, g.Wait(), context.DeadlineExceeded)
		require.NoError(t, client.Outcome(within(t, 5*labDelay), id))
		require.Zero(t, p.overlapped.Load())
		require.Zero(t, p.interrupted.Load())
	})
}

func TestClosedClientUsesNoRecoveryConnection(t *testing.T) {
	runBurstLab(t, func(t *testing.T, client *Client, p *burstPool, commit func() (string, error)) {
		id, err := commit()
		require.NoError(t, err)
		ctx := within(t, time.Hour)
		require.NoError(t, client.Close(ctx))
		p.lookups.Store(0)
		require.ErrorIs(t, client.Outcome(ctx, id), ErrClosed)
		require.ErrorIs(t, client.Finish(ctx, id, nil), ErrClosed)
		_, err = client.Doubts(ctx)
		require.ErrorIs(t, err, ErrClosed)
		require.Zero(t, p.lookups.Load())
	})
}
