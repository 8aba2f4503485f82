//go:build unix

package server

import (
	"context"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"

	"github.com/stretchr/testify/require"
)

// query returns the verdict on a status request.
func (m *machine) query(question string) (st *link.Status, err error) {
	i := m.setup.ID
	d := link.Dialer{Address: m.setup.Servers[i-1], Number: i}
	err = verdict(m.t, func() (err error) {
		st, err = d.Ask(m.t.Context(), "shop", 3, question)
		return err
	})
	return st, err
}

// mustQuery is query for a request that must succeed.
func (m *machine) mustQuery(question string) *link.Status {
	m.t.Helper()
	st, err := m.query(question)
	require.NoError(m.t, err)
	return st
}

func TestStatus(t *testing.T) {
	t.Parallel()
	all := newMachines(t)
	all[0].runInProcess(nil)
	eventually(t, func() bool {
		st, err := all[0].query(link.AskStatus)
		return err == nil && !st.Ready && st.Why != "" && st.Version == "v7"
	})
	all[1].runInProcess(nil)
	all[2].runInProcess(nil)
	for _, m := range all {
		eventually(t, func() bool { return m.mustQuery(link.AskStatus).Ready })
	}
	s := newClient()
	for _, m := range all {
		require.NoError(t, s.dial(t.Context(), m))
	}
	s.awaitRegistration(t, all)
	_, err := all[0].query("x")
	require.ErrorContains(t, err, `"x" is not a transaction ID`)

	tx := link.TxOf(uint64(s.IDRange)<<32 | 1)
	id := link.ID(tx, core.SetOf(1))
	for range 3 { // on the live state machine, the query would open the transaction
		require.Equal(t, link.BecameUnheard, all[0].mustQuery(id).Became)
		require.Zero(t, all[0].mustQuery(link.AskStatus).Open)
	}
	s.vote(tx)
	s.await(t, tx, core.MsgCommit)
	for _, m := range all {
		eventually(t, func() bool { return m.mustQuery(id).Became == link.BecameCommitted })
		st := m.mustQuery(link.AskStatus)
		require.Equal(t, 1, st.Open)
		require.Positive(t, st.LogBytes)
		require.Equal(t, []link.Open{{
			ID: id, Outcome: "committed", Databases: []int{1}, Missing: []int{1},
			Seconds: st.Transactions[0].Seconds,
		}}, st.Transactions)
	}
	s.done(tx)
	for _, m := range all {
		eventually(t, func() bool { return m.mustQuery(link.AskStatus).Open == 0 })
		require.Equal(t, link.BecameCommitted, m.mustQuery(id).Became)
	}
}

func TestOutcomeQueryDoesNotDecideTransaction(t *testing.T) {
	t.Parallel()
	s := newServer(Config{Cluster: "shop", ID: 1, Servers: make([]string, 3)})
	acceptor := s.process.Machine()
	acceptor.Reset(s.layout, 1)
	tx, members := link.TxOf(1<<32|1), core.SetOf(1, 2)
	vote := core.Input{Type: core.InputMessage, Msg: core.Message{
		Type: core.MsgPhase2a, From: rm, To: core.Role{Kind: core.Acceptor, ID: 1}, Tx: tx,
		Members: members, Votes: core.VoteOf(1, core.Prepared),
	}}
	require.NoError(t, acceptor.Step(&vote, &core.Output{}))
	before := acceptor.AppendKey(nil)
	s.trackOpen()
	go s.host.Run(t.Context()) //nolint:errcheck // it ends with the test
	r := s.takeSnapshot(t.Context(), tx)
	require.Equal(t, link.BecameOpen, r.outcome(tx, members))
	require.Equal(t, []link.Open{{ID: link.ID(tx, members), Databases: []int{1, 2}}}, r.oldest())
	require.Equal(t, before, acceptor.AppendKey(nil))
}

// The acceptors retain the outcome, and an operator's query recovers it as a client's does.
func TestOutcomeAfterARestart(t *testing.T) {
	t.Parallel()
	all := start(t)
	s := connect(t, all)
	tx := link.TxOf(uint64(s.IDRange)<<32 | 1)
	s.vote(tx)
	s.await(t, tx, core.MsgCommit)
	awaitOpen(t, all, 1)
	s.done(tx)
	awaitOpen(t, all, 0)
	for _, m := range all {
		m.kill()
	}
	for _, m := range all {
		m.start()
	}
	eventually(t, func() bool {
		st, err := all[0].query(link.ID(tx, core.SetOf(1)))
		return err == nil && st.Became == link.BecameCommitted
	})
}

func TestStatusCountsOutcomesAndAnswersFromCacheWithoutBallot(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		c.connect(c.hello(oldRange, 1)).send(doneMsg(txIn(oldRange, 1), core.Committed),
			doneMsg(txIn(oldRange, 2), core.Committed), doneMsg(txIn(oldRange, 3), core.Aborted))
		st := c.status()
		require.Equal(t, []int{2, 1}, []int{st.Committed, st.Aborted})
		for seq, want := range map[uint32]link.Became{1: link.BecameCommitted, 4: link.BecameUnheard} {
			require.Equal(t, want, c.ask(link.ID(txIn(oldRange, seq), core.SetOf(1))).Became)
		}
		elapse(3 * time.Second)
		require.NotContains(t, c.peers[1].take(), core.MsgPhase1a)
	})
}

// No peer answers the ballot. The first query arrives while the leader is recovering the outcome.
func TestFinishedTransactionIsNeverReportedAsUnheard(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		first, second := txIn(oldRange, 1), txIn(oldRange, 2)
		c.finishElsewhere(first, second)
		c.connect(c.hello(oldRange)).send(queryMsg(first))
		for _, tx := range []core.TxID{first, second} {
			st := c.ask(link.ID(tx, core.SetOf(1)))
			require.Empty(t, st.Became, "nor as forgotten")
			require.Contains(t, st.Why, "no quorum has answered")
		}
	})
}

// answerBallots makes the peer an acceptor that responds after a delay. It has either accepted a
// prepared vote, or evicted the transaction.
func (p *scriptedPeer) answerBallots(delay time.Duration, hasEvicted bool) {
	conn := p.c.connect(p.hello())
	respond := func(m core.Message) {
		answer := message(core.MsgForgotten, m.To, m.From, m.Tx)
		answer.Members = m.Members
		switch {
		case m.Type != core.MsgPhase1a && m.Type != core.MsgPhase2a:
			return
		case hasEvicted:
		case m.Type == core.MsgPhase1a:
			answer.Type, answer.MBal, answer.Votes = core.MsgPhase1b, m.Bal, voteMsg(m.Tx).Votes
			answer.Members = core.SetOf(1)
		default:
			answer.Type, answer.Bal, answer.Votes = core.MsgPhase2b, m.Bal, m.Votes
		}
		time.AfterFunc(delay, func() { conn.peer.Put(&answer, false) })
	}
	p.change(func() { p.onMessage = respond })
}

func TestOutcomeLookupWaitsForSlowAcceptors(t *testing.T) {
	t.Parallel()
	for _, want := range []link.Became{link.BecameCommitted, link.BecameForgotten} {
		runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
			c.start()
			tx := txIn(oldRange, 1)
			c.finishElsewhere(tx)
			for _, p := range c.peers {
				p.answerBallots(link.MaxSync, want == link.BecameForgotten)
			}
			require.Equal(t, want, c.ask(link.ID(tx, core.SetOf(1))).Became)
		})
	}
}

func TestOutcomeLookupDoesNotWaitForFailedMinority(t *testing.T) {
	t.Parallel()
	for _, isHung := range []bool{true, false} {
		runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
			c.start()
			tx := txIn(oldRange, 1)
			c.finishElsewhere(tx)
			if isHung {
				defer c.disk.hang("data")()
			} else {
				c.peers[1].answerBallots(0, true)
				c.peers[3].setDown(true)
			}
			begun := time.Now()
			require.Empty(t, c.ask(link.ID(tx, core.SetOf(1))).Became)
			require.Less(t, time.Since(begun), lookupTimeout/4)
		})
	}
}

// The client asks only once, so the operator's request must leave its route in place.
func TestOutcomeLookupAlsoAnswersWaitingClient(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		tx := txIn(oldRange, 1)
		c.finishElsewhere(tx)
		for _, p := range c.peers {
			p.answerBallots(0, true)
		}
		client := c.connect(c.hello(oldRange))
		client.send(queryMsg(tx))
		require.Equal(t, link.BecameForgotten, c.ask(link.ID(tx, core.SetOf(1))).Became)
		require.Contains(t, client.take(), core.MsgForgotten)
	})
}

func TestBlockedEventLoopIsNotReady(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		elapse(time.Second)
		client := c.connect(c.hello(oldRange, 1))
		c.disk.delay.Store(int64(2500 * time.Millisecond))
		client.send(voteMsg(txIn(oldRange, 1)))
		c.disk.delay.Store(0)
		st := c.status()
		require.False(t, st.Ready)
		require.Equal(t, "event loop blocked for more than 2s", st.Why)
		require.True(t, c.status().Ready)
	})
}

// With -race, this fails if the event loop reads the status that its caller goes on to change.
func TestAbandonedStatusRequestSharesNothingWithEventLoop(t *testing.T) {
	t.Parallel()
	s := newServer(Config{Cluster: "shop", ID: 1, Servers: make([]string, 3)})
	s.process.Machine().Reset(s.layout, 1)
	s.members = &membership.Store{}
	s.txLog.Store(&watchedLog{})
	close(s.ready)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	done := make(chan struct{})
	s.host.Do(func() {
		time.Sleep(100 * time.Millisecond) // a signal from the caller would hide the race
		s.host.Do(func() { close(done) })
	})
	go s.host.Run(t.Context()) //nolint:errcheck // it ends with the test
	s.status(ctx)
	<-done
}
