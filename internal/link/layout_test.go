package link

import (
	"testing"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

func TestLayoutHasOneNodePerServerAndOneForClients(t *testing.T) {
	for servers := 1; servers <= core.MaxAcceptors; servers += 2 {
		l := NewLayout(servers)
		require.NoError(t, l.CheckPlaced())
		require.Equal(t, servers+1, l.Nodes)
		for n := uint8(1); int(n) <= servers; n++ {
			require.Equal(t, []core.Role{{Kind: core.Acceptor, ID: n}, {Kind: core.Leader, ID: n}},
				l.RolesOf(core.NodeID(n)))
		}
		require.Len(t, l.RolesOf(Services(servers)), core.MaxRMs)
	}
}
