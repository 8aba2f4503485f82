//go:build unix

package server

import (
	"regexp"
	"strconv"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// countBallots returns how many ballots the peer is asked to join while d elapses.
func (p *scriptedPeer) countBallots(d time.Duration) (count int) {
	elapse(d)
	p.change(func() {
		ballots := map[core.Ballot]bool{}
		for _, m := range p.received {
			if m.Type == core.MsgPhase1a {
				ballots[m.Bal] = true
			}
		}
		count, p.received = len(ballots), nil
	})
	return count
}

// The ballot that runs when the outage ends fails, as if a leader had preempted it and then died.
func TestTakeoverBacksOffOnlyWithQuorum(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		p := c.peers[3]
		c.peers[1].setDown(true)
		p.setDown(true)
		c.connect(c.hello(oldRange)).send(queryMsg(txIn(oldRange, 1)))
		elapse(130 * time.Second)
		p.setDown(false)
		require.GreaterOrEqual(t, p.countBallots(8*time.Second), 2)
		p.countBallots(2 * time.Minute)
		require.LessOrEqual(t, p.countBallots(30*time.Second), 2)
	})
}

// The leader learns from its first slow sync, and does not preempt itself again and again.
func TestTakeoverAllowsForLatestSync(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		c.start()
		client := c.connect(c.hello(oldRange, 1))
		resume := c.disk.hang("data")
		client.send(voteMsg(txIn(oldRange, 1)))
		c.connect(c.peers[1].hello()).send(forgetMsg(txIn(oldRange, 1)))
		elapse(link.MaxSync - time.Second/2)
		client.send(queryMsg(txIn(oldRange, 2)))
		elapse(time.Second / 2)
		resumeNext := c.disk.hang("data")
		resume()
		elapse(link.MaxSync)
		resumeNext()
		require.Equal(t, 1, c.peers[3].countBallots(2*link.MaxSync))
	})
}

// docs/operations/monitor.md derives the time to exhaustion from this rate.
func TestMetricShowsTheBallotsThatAnOutageUses(t *testing.T) {
	t.Parallel()
	runScripted(t, 3, func(t *testing.T, c *scriptedCluster) {
		ballot := func() int {
			_, text := get(c.config.Monitor, "/metrics")
			match := regexp.MustCompile(`\npaxoscommit_highest_ballot\{.*\} (\d+)`).FindStringSubmatch(text)
			require.NotNil(t, match, text)
			n, err := strconv.Atoi(match[1])
			require.NoError(t, err)
			return n
		}
		c.config.Monitor = &Monitor{}
		c.start()
		require.Zero(t, ballot())
		c.peers[1].setDown(true)
		c.peers[3].setDown(true)
		const open, seconds = 5, 200
		client := c.connect(c.hello(oldRange))
		for seq := range uint32(open) {
			client.send(queryMsg(txIn(oldRange, seq+1)))
		}
		elapse(seconds * time.Second)
		used := ballot()
		t.Log(used, "ballots")
		require.Greater(t, used, 3*open)
		require.LessOrEqual(t, used, 2*open*seconds)

		c.peers[3].setDown(false)
		c.config.Monitor = &Monitor{}
		c.restart()
		require.GreaterOrEqual(t, ballot(), used, "the counter is durable")
	})
}
