//go:build unix

package server

import (
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// A data directory that is restored from a snapshot lacks promises (M4). The peers detect that,
// even if they were restarted while the server was down.
func TestStaleDataDirectoryIsRejected(t *testing.T) {
	t.Parallel()
	all := start(t)
	s, third := connect(t, all), all[2]
	ask := func(m *machine, h link.Hello) *link.Hello {
		d := link.Dialer{Address: m.setup.Servers[m.setup.ID-1]}
		answer, err := d.Exchange(t.Context(), &h)
		require.NoError(t, err)
		return answer
	}
	latest, copied := third.setup.Data, t.TempDir()
	require.NoError(t, os.CopyFS(copied, os.DirFS(latest)))
	tx := link.TxOf(uint64(s.Source)<<32 | 1)
	s.vote(tx)
	for range all {
		s.await(t, tx, core.MsgPhase2b)
	}
	self := newClient().Hello
	self.Server = 3
	now := ask(third, self)
	for _, m := range all[:2] {
		self.Folder = now.Folder
		require.Eventually(t, func() bool { return ask(m, self).KnowsPosition >= now.Position },
			time.Minute, 10*time.Millisecond)
	}
	for _, event := range []string{"third dies", "then the others die", "all are stopped"} {
		t.Log(event)
		if event == "all are stopped" {
			for _, m := range all {
				require.NoError(t, m.cmd.Process.Signal(syscall.SIGTERM))
			}
			for _, m := range all {
				require.NoError(t, m.wait())
			}
		}
		third.kill()
		for _, m := range all[:2] {
			if event == "then the others die" {
				m.awaitLog(fmt.Sprintf(`"not connected to server" cluster=shop server=%d number=3`, m.setup.ID))
				m.kill()
			}
			if event != "third dies" {
				m.start()
			}
		}
		third.setup.Data = copied
		third.start()
		third.requireNotAdmitted()
		require.Contains(t, third.output(), ErrLost.Error())
		require.Contains(t, third.output(), "has log position")

		third.setup.Data = latest
		third.start()
		third.awaitLog("msg=ready")
	}
}
