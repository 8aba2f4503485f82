package txnprom

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionFollowsReplaceDirectives(t *testing.T) {
	const path = "paxoscommit/txn"
	for want, m := range map[string]*debug.Module{
		"v1.2.3":  {Path: path, Version: "v1.2.3"},
		"v1.4.0":  {Path: path, Version: "v0.0.0", Replace: &debug.Module{Version: "v1.4.0"}},
		"(devel)": {Path: path, Version: "v0.0.0", Replace: &debug.Module{Path: ".."}},
		"unknown": {Path: "example.com/other", Version: "v1.0.0"},
	} {
		require.Equal(t, want, versionIn(&debug.BuildInfo{Deps: []*debug.Module{m}}))
	}
}
