package txn

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

// silentPool is a labPool whose connection can go silent for one request.
type silentPool struct {
	*labPool
	isSilent atomic.Bool
}

func (p *silentPool) manager() rm.Manager { return p }

func (p *silentPool) await(ctx context.Context) error {
	if p.isSilent.Swap(false) {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (p *silentPool) Check(ctx context.Context, log *slog.Logger, r rm.Role) (string, error) {
	if err := p.await(ctx); err != nil {
		return "", err
	}
	return p.labPool.Check(ctx, log, r)
}

func (p *silentPool) AddRange(ctx context.Context, r rm.Range) error {
	if err := p.await(ctx); err != nil {
		return err
	}
	return p.labPool.AddRange(ctx, r)
}

func (p *silentPool) Decision(ctx context.Context, tx core.TxID, must bool) (core.Value, error) {
	if err := p.await(ctx); err != nil {
		return core.NoValue, err
	}
	return p.labPool.Decision(ctx, tx, must)
}

// silentPools returns a pool for each database.
func (l *recoveryLab) silentPools() (pools [2]*silentPool) {
	for i, d := range l.dbs {
		pools[i] = &silentPool{
			labPool: &labPool{simPool: newSimPool(d, l.host, 2), conn: make(chan struct{}, 1)},
		}
	}
	return pools
}

func (l *recoveryLab) openSilent(ctx context.Context, pools [2]*silentPool) *Client {
	l.t.Helper()
	client, err := Open(ctx, Config{
		Cluster: "sim", Databases: []Database{pools[0], pools[1]}, random: l.host.Random,
		Log: slog.New(slog.DiscardHandler),
	})
	l.stops = append(l.stops, func() {
		if err == nil {
			l.close(client)
		}
		pools[0].end()
		pools[1].end()
	})
	require.NoError(l.t, err)
	return client
}

// TestCallerCannotKeepSilentRecoveryConnection, however far away its deadline is.
func TestCallerCannotKeepSilentRecoveryConnection(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		ctx, pools := within(t, time.Hour), l.silentPools()
		client := l.openSilent(ctx, pools)

		begun := time.Now()
		pools[1].isSilent.Store(true)
		tx, err := client.Begin(ctx, pools[0], pools[1])
		require.NoError(t, err)
		id := tx.ID()
		require.NoError(t, tx.Commit(ctx))
		time.Sleep(time.Second)

		pools[1].isSilent.Store(true)
		require.NoError(t, client.Outcome(ctx, id))
		require.Equal(t, 2, int(time.Since(begun)/client.config.AnswerTime), "one timeout each")
	})
}

// TestOpenWithShortDeadlineSkipsSilentDatabase: the deadline comes before Config.AnswerTime.
func TestOpenWithShortDeadlineSkipsSilentDatabase(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		pools := l.silentPools()
		pools[0].isSilent.Store(true)
		client := l.openSilent(within(t, 3*time.Second), pools)
		require.ErrorIs(t, client.DatabaseStats()[0].Err, context.DeadlineExceeded)
		time.Sleep(2 * time.Second)
		require.NoError(t, client.DatabaseStats()[0].Err)
	})
}
