//go:build unix

package testdb

import (
	"fmt"
	"net"
	"os"
)

// Standby returns a new PostgreSQL that is a hot standby of this one, as it is at this moment. It
// gets nothing that s writes later, like a standby that is far behind. `select pg_promote()` makes
// it a primary.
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
		return nil, fmt.Errorf("servers: %w", err)
	}
	if err := give(signal, b.user()); err != nil {
		return nil, fmt.Errorf("servers: %w", err)
	}
	return b, b.Restart()
}
