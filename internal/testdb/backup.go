//go:build unix

package testdb

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// Copy starts a new server on a copy of the data of s, which must not be running. It is much faster
// than Start. Copies of one PostgreSQL share its system identifier. Settings are as for Start: the
// copy inherits none.
func (s *Server) Copy(settings ...string) (*Server, error) {
	c := &Server{kind: s.kind, settings: settings, path: s.path}
	if err := c.reserve(); err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	if out, err := exec.Command("cp", "-a", s.data(), c.data()).CombinedOutput(); err != nil {
		return nil, errors.Join(fmt.Errorf("testdb: cp: %w\n%s", err, out), c.Stop())
	}
	_ = os.Remove(filepath.Join(c.data(), "auto.cnf")) // only MySQL has it, with its server_uuid
	return c.startOrStop()
}

// Save kills the server, copies its data as a backup, and starts it again.
func (s *Server) Save() error {
	s.Kill()
	if out, err := exec.Command("sh", "-c", `rm -rf "$1.saved" && cp -a "$1" "$1.saved"`, "sh",
		s.data()).CombinedOutput(); err != nil {
		return s.failed(string(out))
	}
	return s.Restart()
}

// Restore kills the server, and starts it with the data that Save has copied.
func (s *Server) Restore() error {
	s.Kill()
	const restore = `rm -r "$1" && mv "$1.saved" "$1"`
	if out, err := exec.Command("sh", "-c", restore, "sh", s.data()).CombinedOutput(); err != nil {
		return s.failed(string(out))
	}
	return s.Restart()
}
