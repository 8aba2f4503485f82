//go:build unix

// Package testdb starts real PostgreSQL and MariaDB servers for tests and demonstrations. Each
// has a folder of its own and listens on loopback only. It can be killed and started again, as a
// machine that loses power and comes back. It ends with the program that has started it:
//
//	s, err := testdb.Start(testdb.PostgreSQL, "", "max_prepared_transactions=100")
//	db, err := sql.Open("pgx", s.URL())
//	s.Kill()
//	err = s.Restart()
//	err = s.Stop()
//
// The programs must be installed, for example by `apt-get install postgresql mariadb-server`. The
// variable SERVERS_PATH names folders that are searched before: for example one with the programs
// of another version, or of MySQL, which then takes the place of MariaDB.
package testdb

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"paxoscommit/internal/loopback"
)

// ErrMissing says which program is not installed, and which package has it.
var ErrMissing = errors.New("program is missing")

// patience is how long a server may take to answer. Recovery on a busy machine takes a while.
const patience = 2 * time.Minute

// inUse is what PostgreSQL says as long as a process of its killed predecessor lives.
const inUse = "is still in use"

// mariaLogSize shrinks the redo log, which every new server would fill with 96 MB of zeros.
const mariaLogSize = "--innodb-log-file-size=16M"

// Kind is a kind of database server.
type Kind int

// The kinds.
const (
	PostgreSQL Kind = 1 + iota
	MariaDB
)

// String returns the name that people use.
func (k Kind) String() string {
	if k == MariaDB {
		return "MariaDB"
	}
	return "PostgreSQL"
}

// Server is a running server, or a killed one that Restart brings back.
type Server struct {
	kind      Kind
	dir       string // data, log and socket
	temporary bool   // Stop removes dir
	port      *loopback.Port
	settings  []string // name=value
	path      string   // SERVERS_PATH when it was made
	process   *exec.Cmd
	ended     chan struct{} // closed when process has ended
	guard     *guard
}

// Start makes the data of a new server in dir and starts it. With an empty dir it takes a new
// temporary folder, which Stop removes. Each setting is name=value, as in the server's own
// configuration. If the caller is root, the server runs as its own user (postgres or mysql), which
// must be able to reach dir.
func Start(kind Kind, dir string, settings ...string) (*Server, error) {
	s, err := Create(kind, dir, settings...)
	if err != nil {
		return nil, err
	}
	return s.startOrStop()
}

// Create is Start, but only initializes the data directory: Restart or Copy starts a server.
func Create(kind Kind, dir string, settings ...string) (*Server, error) {
	s := &Server{kind: kind, dir: dir, settings: settings, path: os.Getenv("SERVERS_PATH")}
	programs := []string{"initdb", "postgres", "pg_isready"}
	switch {
	case s.isMySQL():
		programs = []string{"mysqld"}
	case kind == MariaDB:
		programs = []string{"mariadb-install-db", "mariadbd"}
	}
	for _, name := range programs {
		if _, err := s.find(name); err != nil {
			return nil, err
		}
	}
	err := s.reserve()
	if err == nil {
		err = s.prepare()
	}
	if err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

// startOrStop starts a new server, and cleans up if that fails.
func (s *Server) startOrStop() (*Server, error) {
	if err := s.Restart(); err != nil {
		return nil, errors.Join(err, s.Stop())
	}
	return s, nil
}

// reserve chooses a port and makes the folder.
func (s *Server) reserve() (err error) {
	folder := "" // to remove
	if s.port, err = loopback.Reserve(); err == nil && s.dir == "" {
		s.dir, err = os.MkdirTemp("", "db")
		s.temporary, folder = err == nil, s.dir
	}
	if err == nil {
		s.guard, err = newGuard(folder)
	}
	if err == nil {
		err = errors.Join(os.MkdirAll(s.dir, 0o755), give(s.dir, s.user()))
	}
	if err != nil {
		return fmt.Errorf("servers: %w", err)
	}
	return nil
}

// prepare makes the files of an empty database.
func (s *Server) prepare() error {
	if s.isMySQL() {
		return s.prepareMySQL()
	}
	name, args := "initdb", []string{
		"-D", s.data(), "-A", "trust", "-U", "postgres", "-E", "UTF8", "--no-sync",
	}
	if s.kind == MariaDB {
		name = "mariadb-install-db"
		args = []string{
			"--no-defaults", "--datadir=" + s.data(), "--auth-root-authentication-method=normal",
			"--skip-test-db", "--skip-name-resolve", mariaLogSize,
		}
	}
	return s.run(name, args...)
}

// Restart starts the server, after Kill too, and waits until it answers.
func (s *Server) Restart() error {
	deadline := time.Now().Add(patience)
	for {
		err := s.launch(deadline)
		// Processes of a killed PostgreSQL can live a moment longer, and keep the new one away.
		if err == nil || !strings.Contains(err.Error(), inUse) || time.Now().After(deadline) {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// launch starts the server once. It returns an error if the server ends, or does not answer in
// time.
func (s *Server) launch(deadline time.Time) error {
	name, args := "postgres", []string{
		"-D", s.data(), "-p", fmt.Sprint(s.port.Number), "-k", s.dir,
		"-c", "listen_addresses=127.0.0.1",
		"-c", "dynamic_shared_memory_type=mmap", // in the data directory, so a kill leaks nothing
	}
	if s.kind == MariaDB {
		name = "mariadbd"
		args = []string{
			"--no-defaults", "--datadir=" + s.data(), "--bind-address=127.0.0.1",
			fmt.Sprintf("--port=%d", s.port.Number), "--socket=" + filepath.Join(s.dir, "socket"),
			"--pid-file=" + filepath.Join(s.dir, "pid"), "--skip-name-resolve",
		}
	}
	if s.isMySQL() {
		name, args = "mysqld", append(args, "--loose-mysqlx=OFF") // it would listen on a port of its own
	} else if s.kind == MariaDB {
		args = append(args, mariaLogSize)
	}
	for _, setting := range s.settings {
		if s.kind == MariaDB {
			args = append(args, "--"+setting)
		} else {
			args = append(args, "-c", setting)
		}
	}
	process, err := s.command(name, args...)
	if err != nil {
		return err
	}
	log, err := os.OpenFile(s.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("servers: %w", err)
	}
	defer log.Close()
	process.Stdout, process.Stderr = log, log
	if err := process.Start(); err != nil {
		return fmt.Errorf("servers: %w", err)
	}
	ended := make(chan struct{})
	s.process, s.ended = process, ended
	go func() {
		_ = process.Wait()   // how it ended is in the log
		_ = s.guard.watch(0) // another process may get its number; an error shows at the next start
		close(ended)
	}()
	if err := s.guard.watch(process.Process.Pid); err != nil {
		s.Kill()
		return err
	}
	for !s.answers() {
		select {
		case <-ended:
			return s.failed("ended")
		case <-time.After(50 * time.Millisecond):
		}
		if time.Now().After(deadline) {
			s.Kill()
			return s.failed("did not answer within " + patience.String())
		}
	}
	return nil
}

// answers tells whether the server takes connections.
func (s *Server) answers() bool {
	if s.kind == PostgreSQL {
		ready, err := s.command("pg_isready", "--quiet", "--dbname", s.URL())
		return err == nil && ready.Run() == nil
	}
	conn, err := net.DialTimeout("tcp", s.Address(), time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	greeting := make([]byte, 5) // the length of the packet, its number, and the protocol
	_ = conn.SetReadDeadline(time.Now().Add(5 * time.Second))
	n, _ := conn.Read(greeting)
	return n == 5 && greeting[4] == 10
}

// Address is host and port.
func (s *Server) Address() string { return s.port.Address() }

// URL is what database/sql takes to connect as the administrator: with pgx for PostgreSQL, and
// with go-sql-driver/mysql for MariaDB.
func (s *Server) URL() string {
	if s.kind == MariaDB {
		return "root@tcp(" + s.Address() + ")/mysql"
	}
	return "postgres://postgres@" + s.Address() + "/postgres?sslmode=disable"
}

// Kill ends the server as kill -9 does, and returns when it has ended.
func (s *Server) Kill() {
	if s.process != nil {
		_ = s.process.Process.Kill() // it may have ended by itself
		<-s.ended
	}
}

// Stop kills the server, and removes its folder if Start has made it. A server that is not stopped
// ends with this program, however that ends, and its folder goes too.
func (s *Server) Stop() error {
	s.Kill()
	if s.port != nil {
		s.port.Release()
	}
	if s.guard == nil { // it has never got a folder, or was stopped before
		return nil
	}
	err := s.guard.end()
	s.guard = nil
	return err
}

func (s *Server) data() string { return filepath.Join(s.dir, "data") }

func (s *Server) log() string { return filepath.Join(s.dir, "log") }

// user is the one as whom the server runs if the caller is root.
func (s *Server) user() string {
	if s.kind == MariaDB {
		return "mysql"
	}
	return "postgres"
}

func (s *Server) failed(how string) error {
	log, _ := os.ReadFile(s.log()) // without a log the message is shorter
	return fmt.Errorf("servers: %v %s\n%s", s.kind, how, tail(log))
}

// tail returns the last lines of an output.
func tail(out []byte) []byte {
	lines := bytes.Split(bytes.TrimSpace(out), []byte("\n"))
	return bytes.Join(lines[max(0, len(lines)-10):], []byte("\n"))
}

// find returns the path of a program of a server. Debian keeps those of PostgreSQL out of PATH.
func (s *Server) find(name string) (string, error) {
	if path := s.given(name); path != "" {
		return path, nil
	}
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name); len(found) > 0 {
		return found[len(found)-1], nil
	}
	if path, err := exec.LookPath(name); err == nil {
		return path, nil
	}
	if path, err := exec.LookPath("/usr/sbin/" + name); err == nil {
		return path, nil
	}
	have := "postgresql"
	if strings.HasPrefix(name, "mariadb") {
		have = "mariadb-server"
	}
	return "", fmt.Errorf("servers: %w: %s; install it, for example with: apt-get install %s",
		ErrMissing, name, have)
}
