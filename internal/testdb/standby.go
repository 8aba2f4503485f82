//go:build unix

package testdb

import (
	"fmt"
	"net"
	"os"
)

// Standby starts a PostgreSQL hot standby from a base backup of s. It receives no later WAL, like a
// standby that lags. `select pg_promote()` promotes it.
func (s *Server) Standby() (*Server, error) {
	b := &Server{kind: s.kind, settings: s.settings, path: s.path}
	if err := b.reserve(); err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(s.Address())
	if err := b.run("pg_basebackup", "-D", b.data(), "-h", host, "-p", port,
		"-U", "postgres", "--checkpoint=fast", "--no-sync"); err != nil {
		return nil, err
	}
	signal := b.data() + "/standby.signal"
	if err := os.WriteFile(signal, nil, 0o600); err != nil {
		return nil, fmt.Errorf("testdb: %w", err)
	}
	if err := chown(signal, b.user()); err != nil {
		return nil, fmt.Errorf("testdb: %w", err)
	}
	return b, b.Restart()
}
