package doubtscmd

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"paxoscommit/core"
	"paxoscommit/txn"
)

// finish can wait resolveTimeout for each transaction, so it says why it waits. A request that
// fails and is retried shows in finishLog, and one that hangs in newWaitReporter.

// finishLog passes errors, and the warnings that have a cause. It omits the errors with which
// recovery calls for an operator, who is already at work.
type finishLog struct{ slog.Handler }

func (finishLog) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelWarn }

func (h finishLog) Handle(ctx context.Context, r slog.Record) error {
	isShown := r.Level > slog.LevelWarn
	for attr := range r.Attrs {
		err, isCause := attr.Value.Any().(error)
		if errors.Is(err, txn.ErrForgotten) || attr.Key == "last_resource" {
			return nil
		}
		isShown = isShown || isCause
	}
	if !isShown {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (h finishLog) WithAttrs(attrs []slog.Attr) slog.Handler {
	return finishLog{h.Handler.WithAttrs(attrs)}
}

// reportPause is the least time between two reports on one database.
const reportPause = 15 * time.Second

// newWaitReporter returns an rm.Command.OnWait that asks the database for the cause.
func (c *command) newWaitReporter() func(context.Context, uint8, string) {
	var mu sync.Mutex
	var reported [core.MaxRMs + 1]time.Time
	return func(ctx context.Context, number uint8, operation string) {
		i := slices.IndexFunc(c.databases, func(db database) bool { return db.number == int(number) })
		db := c.databases[i]
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		var waits string
		cause := "it responds slowly or not at all: check its host and the network"
		if db.probe.QueryRowContext(limited, db.waitsSQL).Scan(&waits) == nil && waits != "" {
			cause = "its sessions show " + waits + ": check its synchronous standbys, locks and disk"
		}
		mu.Lock()
		defer mu.Unlock()
		if !errors.Is(ctx.Err(), context.Canceled) && time.Since(reported[number]) >= reportPause {
			reported[number] = time.Now()
			c.warnf("waiting for database %d (%s); %s", number, operation, cause)
		}
	}
}
