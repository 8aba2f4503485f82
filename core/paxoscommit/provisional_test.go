package paxoscommit

import (
	"fmt"
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

// An operator mistypes an ID, and the query arrives before the transaction does. The transaction
// completes, and involves only its own databases.
func TestQueryDoesNotDetermineParticipants(t *testing.T) {
	for _, p := range []Protocol{{}, {Faster: true}, {Keep: 2}, {Faster: true, Keep: 2}} {
		for _, asked := range []core.Set{
			core.SetOf(1), core.SetOf(3), core.SetOf(1, 3), core.SetOf(1, 2), core.SetOf(1, 2, 3),
		} {
			for begins := range 4 { // before the question, or after so many rounds of timers
				t.Run(fmt.Sprintf("%s/%v/%d", p.Name(), asked, begins), func(t *testing.T) {
					c := newCluster(p, apart(t, 3, 3, 2))
					c.watch = true
					for round := range 12 {
						if round == begins {
							c.request(1, txID(1), core.SetOf(1, 2))
						}
						if round < 4 {
							for ldr := range uint8(2) {
								c.send(&core.Message{
									Type: core.MsgQuery, Val: core.Prepared, From: client(), To: ldrRole(ldr + 1),
									Tx: txID(1), Members: asked,
								})
							}
						}
						require.NoError(t, c.run())
						c.fireAll(t)
						require.NoError(t, c.run())
					}
					for _, m := range c.sent {
						if m.To == resRole(3) {
							require.NotEqual(t, core.MsgPrepare, m.Type)
							require.NotEqual(t, core.MsgCommit, m.Type)
						}
					}
					require.Empty(t, c.held, "locks stay forever")
					require.Empty(t, c.armed, "it never ends")
				})
			}
		}
	}
}
