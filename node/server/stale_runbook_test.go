//go:build unix

package server

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// These tests follow "A server was restored or cloned" in docs/operations/replace-server.md.

// suspend stops the server's process until resume is called.
func (m *machine) suspend() (resume func()) {
	require.NoError(m.t, m.cmd.Process.Signal(syscall.SIGSTOP))
	eventually(m.t, func() bool {
		pid, _ := syscall.Wait4(m.cmd.Process.Pid, nil, syscall.WUNTRACED|syscall.WNOHANG, nil)
		return pid > 0
	})
	return func() { require.NoError(m.t, m.cmd.Process.Signal(syscall.SIGCONT)) }
}

// seenPosition returns the log position that this server has on record for a peer.
func (m *machine) seenPosition(number int, storeID string) (position uint64) {
	h := newClient().Hello
	h.Server, h.StoreID = uint8(number), storeID
	d := link.Dialer{Address: m.setup.Servers[m.setup.ID-1]}
	eventually(m.t, func() bool {
		answer, err := d.Exchange(m.t.Context(), &h)
		if err == nil {
			position = answer.PeerPosition
		}
		return err == nil
	})
	return position
}

// runAhead runs a copy of a server that does not run, until witness has seen a position that the
// original cannot reach while it is idle. The copy takes the original's address, so that it can
// serve clients, each of which raises its position.
func (m *machine) runAhead(witness *machine) *machine {
	later := &machine{t: m.t, setup: m.setup, socket: m.socket}
	m.t.Cleanup(later.kill)
	later.setup.Data = m.t.TempDir()
	require.NoError(m.t, os.CopyFS(later.setup.Data, os.DirFS(m.setup.Data)))
	later.start()
	later.awaitLog("msg=ready")
	storeID := later.mustQuery(link.AskStatus).StoreID
	d := link.Dialer{Address: m.setup.Servers[m.setup.ID-1]}
	seen := witness.seenPosition(m.setup.ID, storeID)
	goal := seen + 20*rangePoolSize
	// The timeout starts again with each advance, because a busy machine takes minutes for them all.
	for lastAdvance := time.Now(); seen <= goal; {
		require.Less(m.t, time.Since(lastAdvance), time.Minute,
			"the copy stays at position %d: %s", seen, later.output())
		h := newClient().Hello
		h.Reaches = 0
		for range rangePoolSize {
			_, _ = d.Exchange(m.t.Context(), &h) // takes an ID range, unless a server is slow
		}
		if position := witness.seenPosition(m.setup.ID, storeID); position > seen {
			seen, lastAdvance = position, time.Now()
		}
	}
	return later
}

// awaitHealthy waits until all servers are connected, and report no problem.
func awaitHealthy(t *testing.T, all [3]*machine) {
	t.Helper()
	for _, m := range all {
		eventually(t, func() bool {
			status, err := m.query(link.AskStatus)
			return err == nil && status.Ready && status.Connected == 2 && status.Why == ""
		})
	}
}

// requireRepaired checks that the cluster is healthy, survives a restart, and commits.
func requireRepaired(t *testing.T, all [3]*machine) {
	t.Helper()
	awaitHealthy(t, all)
	for _, m := range all {
		m.kill()
		m.start()
	}
	awaitHealthy(t, all)
	s := connect(t, all)
	s.commit(t, txIn(s.IDRange, 1))
}

// The suspended process stands for a snapshot of a virtual machine that includes its memory.
func TestRunbookRepairsResumedSnapshot(t *testing.T) {
	t.Parallel()
	all := start(t)
	awaitHealthy(t, all)
	resume := all[0].suspend()
	later := all[0].runAhead(all[1])
	s := connect(t, all)
	tx := txIn(s.IDRange, 1)
	s.vote(tx)
	awaitOpen(t, all, 1)
	s.commit(t, tx)
	later.kill()
	resume()
	all[0].awaitLog(laterCopyProblem)

	all[0].replace()
	requireRepaired(t, all)
	var outcome link.Became
	eventually(t, func() bool { // after the restart, a ballot may have to recover it
		if status, err := all[1].query(link.ID(tx, core.SetOf(1))); err == nil {
			outcome = status.Became
		}
		return outcome != "" && outcome != link.BecameOpen
	})
	require.Equal(t, link.BecameCommitted, outcome)
}

func TestRunbookRepairsClonedMajority(t *testing.T) {
	t.Parallel()
	all := start(t)
	awaitHealthy(t, all)
	for _, m := range all[:2] {
		resume := m.suspend()
		m.runAhead(all[2]).kill()
		resume()
		m.awaitLog(laterCopyProblem)
	}
	for _, m := range all[:2] {
		m.replace()
		m.awaitLog("msg=ready")
	}
	requireRepaired(t, all)
}

// Only server 3 meets the clones, and then stops both originals.
func TestRunbookRepairsMisledPeer(t *testing.T) {
	t.Parallel()
	all := start(t)
	awaitHealthy(t, all)
	originals := all[:2]
	for _, m := range originals {
		m.kill()
	}
	for _, m := range originals {
		m.runAhead(all[2]).kill()
	}
	for _, m := range originals {
		m.start()
		m.requireNotAdmitted()
		require.Contains(t, m.output(), "but server 3 has seen")
	}

	all[2].kill()
	for _, m := range originals {
		require.NoError(t, os.Remove(filepath.Join(m.setup.Data, "stale")))
		m.start()
	}
	all[2].replace()
	requireRepaired(t, all)
}
