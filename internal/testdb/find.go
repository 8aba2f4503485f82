//go:build unix

package testdb

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// find returns the path of a server binary. Debian and Homebrew keep PostgreSQL out of PATH.
func (s *Server) find(name string) (string, error) {
	path := cmp.Or(
		s.findInServersPath(name),
		findNewest("/usr/lib/postgresql/*/bin", name),
		findInPath(name),
		findNewest("/usr/sbin", name),
		findNewest("/opt/homebrew/opt/postgresql@*/bin", name), // Apple silicon
		findNewest("/usr/local/opt/postgresql@*/bin", name),    // Intel
	)
	if path != "" {
		return path, nil
	}
	install := "apt-get install postgresql, or brew install postgresql@18"
	if strings.HasPrefix(name, "mariadb") {
		install = "apt-get install mariadb-server, or brew install mariadb"
	}
	return "", fmt.Errorf("testdb: %w: %s; install it, for example with: %s",
		ErrMissing, name, install)
}

// findInServersPath returns the path of a program in the directories of SERVERS_PATH, or "".
func (s *Server) findInServersPath(name string) string {
	for _, dir := range filepath.SplitList(s.path) {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return ""
}

// findInPath returns the path of a program in the directories of PATH, or "".
func findInPath(name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		return ""
	}
	return path
}

// findNewest returns the path of a program in the last directory that matches a pattern, or "".
func findNewest(pattern, name string) string {
	found, _ := filepath.Glob(filepath.Join(pattern, name)) // the patterns are valid
	if len(found) == 0 {
		return ""
	}
	return found[len(found)-1]
}
