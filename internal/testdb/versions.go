//go:build unix

package testdb

import (
	"fmt"
	"os"
	"path/filepath"
)

// given returns the path of a program in the folders of SERVERS_PATH, or "".
func (s *Server) given(name string) string {
	for _, dir := range filepath.SplitList(s.path) {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// isMySQL tells whether MySQL takes the place of MariaDB, which may bring a mysqld too.
func (s *Server) isMySQL() bool {
	return s.kind == MariaDB && s.given("mariadbd") == "" && s.given("mysqld") != ""
}

// prepareMySQL makes the files of an empty MySQL, whose administrator may come through TCP.
func (s *Server) prepareMySQL() error {
	first := filepath.Join(s.dir, "first.sql")
	err := os.WriteFile(first, []byte("create user root@'127.0.0.1' identified by '';\n"+
		"grant all on *.* to root@'127.0.0.1' with grant option;\n"), 0o644)
	if err != nil {
		return fmt.Errorf("servers: %w", err)
	}
	return s.run("mysqld", "--no-defaults", "--initialize-insecure", "--datadir="+s.data(),
		"--init-file="+first)
}
