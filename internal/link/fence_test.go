package link

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestReportCountsUntilItsSenderIsReplaced(t *testing.T) {
	var fence Fence
	check := func(id string, replaced ...string) error {
		return fence.Check(&Hello{StoreID: id, ReplacedStores: replaced})
	}
	require.NoError(t, check("ONE", "THREE"))
	require.NoError(t, check("ONE"), "an old response retracts nothing")
	require.ErrorIs(t, check("THREE", "ONE"), ErrRefused)
	require.Equal(t, []string{"THREE"}, fence.Replaced())

	require.NoError(t, check("TWO", "ONE"))
	require.ErrorIs(t, check("ONE", "THREE"), ErrRefused)
	require.NoError(t, check("THREE", "ONE"))
	require.Equal(t, []string{"ONE"}, fence.Replaced())
}

func TestServerReplacedDuringHandshakeIsDisconnected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &pipeNet{servers: map[string]func(*Link){address1: func(l *Link) {
			h := l.Hello
			h.StoreID = "ONE"
			if l.Greet(&h) == nil {
				_ = l.Messages(nil) // until the connection closes
			}
		}}}
		var fence Fence
		var peer Peer
		go peer.Dial(t.Context(), &Dialer{
			Address: address1, Net: n.dial, Greet: func() Hello { return Hello{} }, Verify: fence.Check,
			Welcome: func(*Hello) error { return fence.Check(&Hello{ReplacedStores: []string{"ONE"}}) },
		})
		synctest.Wait()
		require.NotEmpty(t, fence.Replaced())
		require.False(t, peer.Up())
	})
}
