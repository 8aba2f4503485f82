// Package redislock_test runs the unmodified redsync, a lock over three Redis servers, in virtual
// time. The servers are unmodified miniredis.
package redislock_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	goredis9 "github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"paxoscommit/checker/history"
	"paxoscommit/simtest"
)

const (
	servers = 3
	length  = 5 * time.Second
	lease   = time.Second // how long an owner may keep the lock
)

// A Redis without persistence loses a lock when it crashes. If it restarts at once, another client
// can get a majority. Issue 186 of redsync describes it.
func TestTwoOwners(t *testing.T) {
	options := simtest.Options{
		Model: history.ModelMutex, Length: length, MaxDown: 1, Runs: 2000, // it fails much earlier
	}
	err := simtest.Find(t, options, locks(0))
	if err == nil || !strings.Contains(err.Error(), "Illegal: mutex history") {
		t.Fatal("no run has two owners: ", err)
	}
	t.Log(err)
}

// If a Redis restarts only after all leases have expired, the lock is safe.
func TestDelayedRestart(t *testing.T) {
	options := simtest.Options{Model: history.ModelMutex, Length: length, Runs: 30}
	simtest.Check(t, options, locks(lease))
}

// locks is a system whose servers wait for the given time after a crash.
func locks(delay time.Duration) func(w *simtest.World) {
	return func(w *simtest.World) {
		for i := range servers {
			w.Process(fmt.Sprint("redis", i), func(_ context.Context, h *simtest.Host) error {
				if h.Life > 1 {
					time.Sleep(delay)
				}
				return serve(h)
			})
		}
		for _, name := range []string{"alice", "bob", "carol"} {
			w.Client(name, work)
		}
	}
}

func serve(h *simtest.Host) error {
	l, err := h.Listen("tcp", ":6379")
	if err != nil {
		return err
	}
	m := miniredis.NewMiniRedis()
	m.ClockTTL(true)
	defer m.Close()
	first, err := m.Dial() // this has it make a server
	if err != nil {
		return err
	}
	first.Close()
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		m.Server().ServeConn(conn)
	}
}

// work takes the lock, keeps it for a while, and releases it.
func work(ctx context.Context, c *simtest.Client) {
	var pools []redis.Pool
	for i := range servers {
		client := goredis9.NewClient(&goredis9.Options{
			Addr: fmt.Sprintf("redis%d:6379", i), ContextTimeoutEnabled: true,
			// Otherwise NewClient queries the real DNS for the host, which can take seconds of real time.
			MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
			Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
				return c.DialContext(ctx, network, address)
			},
		})
		defer client.Close()
		pools = append(pools, goredis.NewPool(client))
	}
	for locks := redsync.New(pools...); c.Next(); {
		// All attempts of a Lock write the same value. So the release of a failed attempt can arrive
		// late, and delete the lock that the next attempt acquired.
		lock := locks.NewMutex("x", redsync.WithExpiry(lease), redsync.WithTries(1))
		_, err := c.Do(simtest.Op{F: "acquire"}, func() (any, error) {
			if err := lock.LockContext(ctx); err != nil {
				return nil, fmt.Errorf("%w: %w", simtest.ErrRefused, err)
			}
			return nil, nil
		})
		if err != nil {
			continue
		}
		keep := time.Duration(c.Rand().Int64N(int64(lease)))
		time.Sleep(min(keep, time.Until(lock.Until())-time.Millisecond))
		c.Do(simtest.Op{F: "release"}, func() (any, error) { return nil, nil })
		lock.UnlockContext(ctx) //nolint:errcheck // the lease ends anyway
	}
}
