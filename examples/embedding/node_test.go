package main

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

func TestNoReplyPrecedesItsSync(t *testing.T) {
	for reply, c := range map[string]struct {
		first, second message
		listener      peer
	}{
		"epoch":   {claiming(1, 1), claiming(1, 2), client1},
		"staged":  {staging(1), staging(2), client1},
		"vote":    {staging(1), request(1), server1},
		"promise": {phase1a(2), phase1a(5), server2},
	} {
		t.Run(reply, func(t *testing.T) {
			withFixture(t, func(f *fixture) {
				var isSlow atomic.Bool
				f.onSync = func(string) error {
					if isSlow.Swap(false) {
						time.Sleep(time.Millisecond)
					}
					return nil
				}
				f.start(c.first.recipient())
				f.ask(c.first, c.listener)
				isSlow.Store(true)
				early := f.ask(c.second, c.listener)
				time.Sleep(time.Millisecond)
				require.Empty(f, early)
				require.NotEmpty(f, f.received(c.listener))
			})
		})
	}
}

func TestFailedSyncStopsNode(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var isBroken atomic.Bool
		f.onSync = func(string) error {
			if isBroken.Swap(false) {
				return errors.New("I/O error")
			}
			return nil
		}
		f.start(server1)
		isBroken.Store(true)
		require.Empty(f, f.ask(phase1a(2), server2))
		require.EqualError(f, f.kill(server1), "I/O error")
	})
}

func TestWaitingMessagesShareOneSync(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.onSync = func(string) error { time.Sleep(time.Millisecond); return nil }
		f.start(shard1)
		time.Sleep(time.Second)
		for seq := range uint32(20) {
			f.inboxes[shard1] <- staging(1 + seq)
		}
		time.Sleep(2 * time.Millisecond)
		require.Len(f, f.received(client1), 20)
	})
}

// A server syncs its votes, but no message waits for its note that a transaction is finished.
func TestServerSyncsOncePerCommit(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var syncs atomic.Int64
		f.onSync = func(name string) error {
			if name == "server1.wal" {
				syncs.Add(1)
			}
			return nil
		}
		f.start(testNodes...)
		c := f.client()
		f.commit(c, amounts{100: -1, 200: 1})
		syncs.Store(0)
		for range 10 {
			f.commit(c, amounts{100: -1, 200: 1})
			time.Sleep(2 * retryLimit)
		}
		require.EqualValues(f, 10, syncs.Load())
	})
}

func TestAcceptorKeepsItsPromiseAfterRestart(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(server1)
		require.Equal(f, core.MsgPhase1b, f.ask(phase1a(5), server2)[0].(paxos).Type)
		f.restart(server1)
		require.Equal(f, core.MsgRejected, f.ask(phase1a(2), server2)[0].(paxos).Type)
	})
}

// A shard prepares, and goes down before any server has its vote. A query aborts the transaction,
// and a restart erases that query, so no server knows the participants.
func TestAbortByQueryAwaitsShardThatIsDown(t *testing.T) {
	defer func(keep int) { protocol.Keep = keep }(protocol.Keep)
	protocol.Keep = 2
	withFixture(t, func(f *fixture) {
		var aborts atomic.Int64
		f.lose = func(m message) bool {
			assert.Contains(f, f.inboxes, m.recipient(), "a message to a shard that does not exist")
			if p, ok := m.(paxos); ok && p.Type == core.MsgAbort {
				aborts.Add(1)
			}
			return false
		}
		f.start(shard1, shard2)
		f.ask(staging(1), client1)
		require.NotEmpty(f, f.ask(request(1), server1))
		require.NoError(f, f.kill(shard1))
		f.start(server1, server2, server3)
		f.ask(query(1, core.SetOf(1)), client1)
		time.Sleep(time.Minute)
		require.Positive(f, aborts.Load())
		f.restart(server1, server2, server3)
		time.Sleep(time.Minute)
		c := newClient(client2, f.network(client2))
		for range 5 * protocol.Keep {
			f.commit(c, amounts{200: -1, 201: 1})
		}
		f.start(shard1)
		time.Sleep(time.Minute)
		require.Equal(f, amounts{100: 100}, f.commit(c, amounts{100: 0}))
		aborts.Store(0)
		time.Sleep(time.Minute)
		require.Zero(f, aborts.Load(), "the abort stays open")
	})
}

// A query names shard 3, so it may exist although the servers lack its address. The network gets
// its abort, and logs that. It gets nothing for the other numbers, even from a lookup that fails.
func TestServerAnswersOnlyForShardsThatNoQueryNames(t *testing.T) {
	defer func(keep int) { protocol.Keep = keep }(protocol.Keep)
	protocol.Keep = 2
	for _, isEvicted := range []bool{false, true} {
		withFixture(t, func(f *fixture) {
			var strangers atomic.Uint64
			f.lose = func(m message) bool {
				if to := m.recipient(); f.inboxes[to] == nil {
					strangers.Or(uint64(core.SetOf(uint8(to.number))))
				}
				return false
			}
			f.start(server1, server2, shard1, shard2)
			members, want := core.SetOf(1, 3), core.SetOf(3)
			if isEvicted {
				members, want = core.SetOf(1), 0
				f.ask(staging(1), client1)
				f.ask(request(1), client1)
				time.Sleep(time.Minute)
				c := newClient(client2, f.network(client2))
				for range 5 * protocol.Keep {
					f.commit(c, amounts{200: -1, 201: 1})
				}
			}
			f.start(server3)
			f.ask(query(3, members), client1)
			time.Sleep(time.Minute)
			require.Equal(f, want, core.Set(strangers.Load()))
		})
	}
}

func TestNodeRefusesNetworkWithoutAddresses(t *testing.T) {
	withFixture(t, func(f *fixture) {
		ctx, cancel := context.WithCancel(f.Context())
		cancel()
		require.ErrorContains(f, serve(ctx, server1, f.disk(), network{send: f.send}), "no addresses")
	})
}

func TestCompactionLosesAndDelaysNothing(t *testing.T) {
	withFixture(t, func(f *fixture) {
		f.start(testNodes...)
		c, began := f.client(), time.Now()
		for range 90 {
			f.commit(c, amounts{100: -1, 200: 1})
		}
		require.Less(f, time.Since(began), retryAfter)
		records := 0
		skip := func([]byte) error { return nil }
		require.NoError(f, newWAL(shard1, f.disk()).read(skip, func(record) { records++ }))
		require.Less(f, records, 90)
		f.restart(testNodes...)
		require.Equal(f, amounts{100: 10, 200: 190}, f.commit(c, amounts{100: 0, 200: 0}))
	})
}

func TestOneDeadServerCausesNoTimeout(t *testing.T) {
	for _, dead := range []peer{server1, server2, server3} {
		withFixture(t, func(f *fixture) {
			f.start(testNodes...)
			require.NoError(f, f.kill(dead))
			began := time.Now()
			f.commit(f.client(), amounts{100: -1, 200: 1})
			require.Less(f, time.Since(began), flushAfter, dead)
		})
	}
}

func TestIdleClusterFallsSilent(t *testing.T) {
	withFixture(t, func(f *fixture) {
		var sent atomic.Int64
		f.lose = func(message) bool { sent.Add(1); return false }
		f.start(testNodes...)
		f.commit(f.client(), amounts{100: -1, 200: 1})
		time.Sleep(5 * retryLimit)
		require.Positive(f, sent.Swap(0))
		time.Sleep(5 * retryLimit)
		require.Zero(f, sent.Load())
	})
}

func TestUnansweredTimerBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ts, fired := timers{}, 0
		ts.arm(core.Timer{Kind: core.TimerRetry})
		for range 20 * retryLimit / tick {
			time.Sleep(tick)
			ts.fire(func(timer core.Timer) { fired++; ts.arm(timer) })
		}
		require.InDelta(t, 20, fired, 10)
	})
}
