//go:build unix

package testdb

import (
	"bytes"
	"fmt"
	"regexp"
	"strconv"
	"time"
)

// clientSpecific matches lines of a dump that only clients as new as the dumping tool understand.
var clientSpecific = regexp.MustCompile(`(?m)^(\\(un)?restrict |/\*M?!999999).*\n`)

// Dump returns a script that creates a schema with its rows, from pg_dump or mariadb-dump.
func (s *Server) Dump(schema string) ([]byte, error) {
	name, args := "pg_dump", []string{"--inserts", "--no-owner", "--schema", schema}
	if s.kind == MariaDB {
		name = "mariadb-dump"
		args = []string{"--compact", "--single-transaction", "--databases", schema}
	}
	script, err := s.client(nil, name, args...)
	return clientSpecific.ReplaceAll(script, nil), err
}

// RunScript runs SQL with psql or mariadb, and stops at the first error.
func (s *Server) RunScript(script []byte) error {
	name, args := "psql", []string{"--no-psqlrc", "--set", "ON_ERROR_STOP=1"}
	if s.kind == MariaDB {
		name, args = "mariadb", []string{"--default-character-set=utf8mb4"}
	}
	_, err := s.client(script, name, args...)
	return err
}

// Paste runs a line as if an operator had pasted it at the prompt of psql or mariadb. It fails if
// the last statement lacks its semicolon: a prompt waits for one, although the end of a script does
// not.
func (s *Server) Paste(line string) error {
	err := s.RunScript([]byte(line + "\nselect 'the next command';\n"))
	if err != nil && sqlError.MatchString(err.Error()) { // the line is at fault, and not the server
		return fmt.Errorf("pasted SQL is rejected: %s", sqlError.FindString(err.Error()))
	}
	return err
}

// sqlError matches a server's answer to a statement. MariaDB's connection errors begin at 2000.
var sqlError = regexp.MustCompile(`ERROR(:| 1\d{3} .* at line).*`)

// clientTimeout ends a client whose statement waits forever, as for a replica.
const clientTimeout = 5 * time.Minute

// client runs a client program against this server as the administrator, and returns its output.
func (s *Server) client(input []byte, name string, args ...string) ([]byte, error) {
	target := []string{"--dbname", s.URL()}
	if s.kind == MariaDB {
		port := strconv.Itoa(s.port.Number)
		target = []string{"--no-defaults", "--host", "127.0.0.1", "--port", port, "--user", "root"}
	}
	cmd, err := s.command(name, append(target, args...)...)
	if err != nil {
		return nil, err
	}
	var stdout, stderr bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), &stdout, &stderr
	if err = cmd.Start(); err == nil {
		defer time.AfterFunc(clientTimeout, func() { _ = cmd.Process.Kill() }).Stop()
		err = cmd.Wait()
	}
	if err != nil {
		return nil, fmt.Errorf("testdb: %s: %w\n%s", name, err, tail(stderr.Bytes()))
	}
	return stdout.Bytes(), nil
}
