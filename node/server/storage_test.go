//go:build unix

package server

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTruncationIsLoggedAndDamageNamesTheRemedy(t *testing.T) {
	t.Parallel()
	m := start(t)[0]
	m.awaitLog("msg=ready")
	require.NotContains(t, m.output(), "truncated")
	dirs := []string{m.setup.Data, filepath.Join(m.setup.Data, "servers")}
	appendTo := func(dir, tail string) {
		m.kill()
		data, err := os.ReadFile(filepath.Join(dir, "log"))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "log"), append(data, tail...), 0o600))
	}
	for _, dir := range dirs {
		appendTo(dir, "PXL")
	}
	m.start()
	m.awaitLog("msg=ready")
	for _, dir := range dirs {
		require.Regexp(t, "truncated a torn write.* dir="+dir+` offset=\d+ bytes=3`, m.output())
	}
	for _, dir := range dirs {
		appendTo(dir, "garbage")
		m.start()
		m.requireNotAdmitted()
		require.Regexp(t, "the log is damaged: "+dir+"/log .*--replace", m.output())
	}
}
