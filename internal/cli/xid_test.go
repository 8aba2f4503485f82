package cli

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseTransaction(t *testing.T) {
	const id, branch = "1000100100000007_3", "px1_shop_1000100100000007_3_1"
	for arg, want := range map[string][2]string{
		id:                                    {id, ""},
		branch:                                {id, "shop"},
		"'" + branch + "'":                    {id, "shop"},
		fmt.Sprintf("0x%X", branch):           {id, "shop"},
		fmt.Sprintf("X'%x'", branch):          {id, "shop"},
		"px1_my-shop.k3_" + id + "_2":         {id, "my-shop"},
		"pd1_dev_800000000010001_200000001_1": {"800000000010001_200000001", "dev"},
	} {
		id, cluster, err := ParseTransaction(arg)
		require.NoError(t, err, arg)
		require.Equal(t, want, [2]string{id, cluster}, arg)
	}
	for _, arg := range []string{
		"", "x", "0xzz", "px1_shop_" + id, "px2_shop_" + id + "_1", "px1_shop_1_0_1", branch + "_1",
	} {
		_, _, err := ParseTransaction(arg)
		require.ErrorContains(t, err, "invalid transaction", arg)
	}
}
