//go:build unix

package testdb

import (
	"fmt"
	"os"
	"path/filepath"
)

// isMySQL reports whether SERVERS_PATH selects MySQL. MariaDB may ship a mysqld too.
func (s *Server) isMySQL() bool {
	return s.kind == MariaDB && s.findInServersPath("mariadbd") == "" &&
		s.findInServersPath("mysqld") != ""
}

// initializeMySQL initializes a MySQL data directory, with a root account for TCP connections.
func (s *Server) initializeMySQL() error {
	first := filepath.Join(s.dir, "init.sql")
	err := os.WriteFile(first, []byte("create user root@'127.0.0.1' identified by '';\n"+
		"grant all on *.* to root@'127.0.0.1' with grant option;\n"), 0o644)
	if err != nil {
		return fmt.Errorf("testdb: %w", err)
	}
	return s.run("mysqld", "--no-defaults", "--initialize-insecure", "--datadir="+s.data(),
		"--init-file="+first)
}
