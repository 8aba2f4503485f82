package link

import (
	"testing"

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
