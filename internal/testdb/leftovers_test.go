//go:build unix

package testdb

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func startPostgreSQL(t *testing.T) *Server {
	t.Helper()
	if testing.Short() {
		t.Skip("initializes a database")
	}
	SkipWithoutPostgreSQL(t)
	s, err := Start(PostgreSQL, "")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	return s
}

// A busy backend does not notice that its postmaster was killed. This one writes a file, is busy
// for a second, and writes another.
func TestBackupWaitsForBackendsOfKilledServer(t *testing.T) {
	t.Parallel()
	s := startPostgreSQL(t)
	script := fmt.Sprintf(`do $$ begin
		copy (select 1) to '%[1]s/first';
		while clock_timestamp() < now() + '1 s' loop end loop;
		copy (select 1) to '%[1]s/last';
	end $$`, s.data())
	done := make(chan error, 1)
	go func() { done <- s.RunScript([]byte(script)) }()
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(s.data(), "first"))
		return err == nil
	}, time.Minute, time.Millisecond)
	require.NoError(t, s.Save())
	<-done // the backend may exit before it responds
	require.NoError(t, s.Restore())
	require.FileExists(t, filepath.Join(s.data(), "last"))
}

// PostgreSQL refuses to start if a lock file names a PID that another of its processes has reused.
func TestKillRemovesLockFiles(t *testing.T) {
	t.Parallel()
	s := startPostgreSQL(t)
	locks := []string{
		filepath.Join(s.data(), "postmaster.pid"),
		filepath.Join(s.dir, fmt.Sprintf(".s.PGSQL.%d.lock", s.port.Number)),
	}
	require.ErrorContains(t, s.Restart(), "is running")
	for _, path := range locks {
		require.FileExists(t, path)
	}
	s.Kill()
	for _, path := range locks {
		require.NoFileExists(t, path)
	}
}
