package cli

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersionNamesTheReplacementOfTheModule(t *testing.T) {
	const placeholder = "v0.0.0-00010101000000-000000000000"
	for want, dep := range map[string]debug.Module{
		"v1.1.0":    {Version: "v1.1.0"},
		"v1.0.0":    {Version: placeholder, Replace: &debug.Module{Path: "a.b/c", Version: "v1.0.0"}},
		"from ../p": {Version: placeholder, Replace: &debug.Module{Path: "../p", Version: "(devel)"}},
	} {
		require.Equal(t, want, versionOf(&dep))
	}
}
