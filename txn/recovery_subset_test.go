package txn

import (
	"testing"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// TestRecoveryKeepsNoStateForMissingParticipant: the client recovers a transaction of which it has
// only the last resource, as it does when it finds a branch in one of three participants.
func TestRecoveryKeepsNoStateForMissingParticipant(t *testing.T) {
	runRecoveryLab(t, false, func(t *testing.T, l *recoveryLab) {
		tx, client := l.crash(1, 0)[0], l.open()
		l.awaitRecovery(0, func() {})
		l.close(client)

		last := client.config.Databases[1]
		config := client.config
		config.Databases = []Database{last}
		client, err := Open(t.Context(), config)
		require.NoError(t, err)
		defer l.close(client)
		d := client.dispatcher
		d.mu.Lock()
		d.step(&core.Input{Type: core.InputMessage, Msg: core.Message{
			Type: core.MsgFound, Val: core.Prepared, Tx: tx, Members: core.FullSet(2),
			From: core.Role{Kind: core.Resource, ID: 2}, To: core.Role{Kind: core.RM, ID: 2},
		}})
		d.mu.Unlock()
		require.True(t, d.isRecovering())

		time.Sleep(time.Minute)
		d.mu.Lock()
		defer d.mu.Unlock()
		require.Empty(t, d.timers.armed)
	})
}
