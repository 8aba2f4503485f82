//go:build unix

package server

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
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

func TestCompactionIsLogged(t *testing.T) {
	t.Parallel()
	var output strings.Builder
	s := newServer(Config{
		ID: 1, Servers: make([]string, 1), Log: slog.New(slog.NewTextHandler(&output, nil)),
	})
	ignore := func([]byte) error { return nil }
	log, err := s.openIn(t.TempDir(), "test", ignore)
	require.NoError(t, err)
	defer log.Close()
	log.Append(make([]byte, 1000))
	_, err = log.Sync()
	require.NoError(t, err)
	before := log.Size()
	require.NoError(t, log.Compact(ignore, func(write func([]byte)) { write([]byte("x")) }))
	require.Regexp(t, fmt.Sprintf(`compacted the log.* duration=\S+s bytes_before=%d bytes_after=%d`,
		before, log.Size()), output.String())
}
