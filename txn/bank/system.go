//go:build unix

package main

import (
	"bufio"
	"cmp"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/loopback"
	"paxoscommit/internal/subprocess"
	"paxoscommit/internal/testdb"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
)

// pairs is the number of accounts in each database. A pair is the two accounts with the same ID,
// one in each database. A transfer moves money within a pair.
const pairs = 100

// initialBalance is the initial balance of each account.
const initialBalance = 1000

// setup is the configuration of a server or a service.
type setup struct {
	Cluster string
	Servers []string
	ID      int // of a server
	Data    string
	Kinds   []testdb.Kind
	URLs    []string
	Clients int
	Grace   time.Duration
	First   int // its clients' process IDs in the history start above this
}

// system is the system under test.
type system struct {
	program       string
	dir           string
	databases     []*testdb.Server
	direct        []*sql.DB
	servers       []*process
	ports         []*loopback.Port // of the servers, which restart on them
	services      []*process
	proxies       []*proxy
	setup         setup
	serviceStarts int // counts services that have been started
	log           *os.File
	latencies

	mu        sync.Mutex
	events    []event
	counts    map[string]int // of events and of faults
	outputErr error          // of reading the events
}

// process is a server or a service, which can be started again.
type process struct {
	*subprocess.Program // nil after a kill
	role                string
	setup               setup
	read                sync.WaitGroup // until its output is closed
}

func newSystem(program string, o *options) (*system, error) {
	s := &system{program: program, counts: map[string]int{}}
	names := strings.Split(o.databases, ",")
	if len(names) != 2 || o.clients < 1 {
		return nil, errors.New("want two databases, and at least one client")
	}
	if o.servers != 0 && (o.servers < 0 || o.servers%2 == 0 || o.servers > core.MaxAcceptors) {
		return nil, fmt.Errorf("%d servers: want 0, 3, or another odd number up to %d", o.servers,
			core.MaxAcceptors)
	}
	var err error
	if s.dir, err = os.MkdirTemp("", "bank-"); err != nil {
		return nil, err
	}
	if s.log, err = os.Create(cmp.Or(o.log, filepath.Join(s.dir, "log"))); err != nil {
		return s, err
	}
	for _, name := range names {
		kind, err := kindOf(name)
		if err != nil {
			return s, err
		}
		if err := s.addDatabase(kind); err != nil {
			return s, err
		}
	}
	s.setup.Cluster, s.setup.Clients = "bank", o.clients
	for range o.servers {
		port, err := loopback.Reserve()
		if err != nil {
			return s, err
		}
		s.ports, s.setup.Servers = append(s.ports, port), append(s.setup.Servers, port.Address())
	}
	s.setup.Grace = time.Second
	if o.once {
		s.setup.Grace = 0
	}
	return s, s.startAll(o)
}

func (s *system) addDatabase(kind testdb.Kind) error {
	driver, settings := "pgx", []string{"max_prepared_transactions=100", "lock_timeout=2s"}
	if kind == testdb.MariaDB {
		driver = "mysql"
		settings = []string{"innodb-lock-wait-timeout=2", "loose-idle-transaction-timeout=5"}
	}
	db, err := testdb.Start(kind, "", settings...)
	if err != nil {
		return err
	}
	s.databases = append(s.databases, db)
	direct, err := sql.Open(driver, db.URL())
	if err != nil {
		return err
	}
	s.direct = append(s.direct, direct)
	s.setup.Kinds, s.setup.URLs = append(s.setup.Kinds, kind), append(s.setup.URLs, db.URL())
	_, err = direct.Exec("create table accounts (id int primary key, balance int, version int)")
	for i := 1; i <= pairs && err == nil; i++ {
		_, err = direct.Exec(fmt.Sprintf("insert into accounts values (%d, %d, 0)", i, initialBalance))
	}
	return err
}

func (s *system) startAll(o *options) error {
	for i := range s.setup.Servers {
		p := &process{role: "run-server", setup: s.setup}
		p.setup.ID, p.setup.Data = i+1, filepath.Join(s.dir, fmt.Sprint(i+1))
		s.servers = append(s.servers, p)
		s.connect(p, fmt.Sprint("server ", i+1))
	}
	for i := range 2 {
		p := &process{role: "run-service", setup: s.setup}
		if o.once && i > 0 {
			p.setup.Clients = 0
		}
		s.services = append(s.services, p)
		s.connect(p, fmt.Sprint("service ", i+1))
	}
	for _, p := range slices.Concat(s.servers, s.services) {
		if err := s.start(p); err != nil {
			return err
		}
	}
	return nil
}

// connect routes the outgoing connections of a process through proxies.
func (s *system) connect(p *process, name string) {
	route := func(to, target string) string {
		w, err := newProxy(name, to, target)
		must(err)
		s.proxies = append(s.proxies, w)
		return w.address()
	}
	p.setup.Servers, p.setup.URLs = slices.Clone(s.setup.Servers), slices.Clone(s.setup.URLs)
	for i, target := range s.setup.Servers {
		if p.setup.ID != i+1 { // a server listens at its own address
			p.setup.Servers[i] = route(fmt.Sprint("server ", i+1), target)
		}
	}
	for i, db := range s.databases {
		if p.setup.ID == 0 {
			p.setup.URLs[i] = strings.Replace(s.setup.URLs[i], db.Address(),
				route(fmt.Sprint("database ", i+1), db.Address()), 1)
		}
	}
}

// start starts a process. It waits until a server accepts connections, and collects the history of
// a service from its standard output.
func (s *system) start(p *process) error {
	if p.role == "run-service" {
		s.serviceStarts++
		p.setup.First = s.serviceStarts * 1_000_000
	}
	text, err := json.Marshal(p.setup)
	if err != nil {
		return err
	}
	p.Program, err = subprocess.Start([]string{s.program, p.role, string(text)}, "", s.log)
	if err != nil {
		return err
	}
	p.read.Go(func() {
		lines := bufio.NewScanner(p.Stdout)
		for lines.Scan() {
			s.record(lines.Bytes())
		}
		if err := lines.Err(); err != nil && p.role == "run-service" {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.outputErr = err
		}
	})
	if p.role == "run-server" {
		return awaitListener(s.setup.Servers[p.setup.ID-1])
	}
	return nil
}

// awaitListener waits until an address accepts connections.
func awaitListener(address string) error {
	for start := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			return conn.Close()
		}
		if time.Since(start) > time.Minute {
			return err
		}
	}
}

// kill sends SIGKILL, and waits for the process.
func (p *process) kill() {
	if p.Program != nil {
		p.Kill()
		p.read.Wait()
		_ = p.Wait() // it was killed
		p.Program = nil
	}
}

// stop kills all processes and removes their files.
func (s *system) stop() {
	for _, p := range slices.Concat(s.services, s.servers) {
		p.kill()
	}
	for _, port := range s.ports {
		port.Release()
	}
	for _, w := range s.proxies {
		w.close()
	}
	for _, db := range s.direct {
		db.Close()
	}
	for _, db := range s.databases {
		if err := db.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, "bank:", err)
		}
	}
	if s.log != nil {
		s.log.Close()
	}
	os.RemoveAll(s.dir)
}

// record records an event of a service. It ignores a line that a kill has truncated.
func (s *system) record(line []byte) {
	var e event
	if json.Unmarshal(line, &e) != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.countAudit(&e) {
		return
	}
	s.events = append(s.events, e)
	if e.Type != "invoke" {
		s.counts[e.F+" "+e.Type]++
	}
	if e.Took > 0 {
		s.commits = append(s.commits, window{e.Time - e.Took, e.Time})
	}
}

// printProgress prints progress every 5 seconds.
func (s *system) printProgress() {
	for start := time.Now(); ; {
		time.Sleep(5 * time.Second)
		fmt.Printf("%4.0f s  %s\n", time.Since(start).Seconds(), s.summary())
	}
}

func (s *system) committed() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts["cas ok"]
}

func (s *system) summary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("%d committed, %d aborted, %d unknown; %d reads; %s", s.counts["cas ok"],
		s.counts["cas fail"], s.counts["cas info"], s.counts["read ok"], s.faultCounts())
}
