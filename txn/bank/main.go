//go:build unix

// Command bank is a fault injection test of txn, in the style of Jepsen's bank workload. Services
// transfer money between two real databases while bank kills and pauses processes, partitions the
// network and adds latency. At the end it checks that the total balance is unchanged, that no
// branch is still prepared, and that the clients' history is linearizable. From the repository:
//
//	make bank
//	cd txn && go run ./bank --rounds 200 --databases postgresql,postgresql
//	cd txn && go run ./bank --servers 0
//	cd txn && go run ./bank --mutant R08
//
// --servers 0 selects last-resource mode. --mutant adds a bug to the core, which bank must detect.
//
// It starts its own PostgreSQL and MariaDB on loopback, so both must be installed.
//
// Exit codes: 0 all properties hold; 1 violation; 2 bad usage or missing program; 3 unknown.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"paxoscommit/fuzz/mutants"
	"paxoscommit/internal/testdb"
	"paxoscommit/internal/textfile"
)

type options struct {
	period    time.Duration
	rounds    int
	databases string
	clients   int
	servers   int
	mutant    string
	keep      string
	log       string
	once      bool
	prompt    bool
}

func main() {
	if len(os.Args) == 3 && strings.HasPrefix(os.Args[1], "run-") {
		runRole(os.Args[1], os.Args[2])
		return
	}
	var o options
	flag.DurationVar(&o.period, "for", time.Minute, "how long to run transfers and inject faults")
	flag.IntVar(&o.rounds, "rounds", 0, "number of faults to inject; overrides -for")
	flag.StringVar(&o.databases, "databases", "postgresql,mariadb", "two of postgresql and mariadb")
	flag.IntVar(&o.clients, "clients", 4, "concurrent clients in each of the two services")
	flag.IntVar(&o.servers, "servers", 3, "number of Paxos Commit servers: odd, or 0 for "+
		"last-resource mode")
	flag.StringVar(&o.mutant, "mutant", "", "run this mutant of the core, such as R08; needs Go")
	flag.StringVar(&o.keep, "history", "", "write the clients' history to this file")
	flag.StringVar(&o.log, "log", "", "write the logs of servers and services to this file")
	flag.BoolVar(&o.once, "once", false, "kill one service with 32 clients, and time the "+
		"recovery of its transactions by another")
	flag.BoolVar(&o.prompt, "prompt", false, "also fail if commits or recovery are too slow; "+
		"needs an idle machine")
	flag.Parse()
	os.Exit(run(&o))
}

// run returns the exit code.
func run(o *options) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	program, err := os.Executable()
	if err == nil && o.mutant != "" {
		var remove func()
		program, remove, err = buildMutant(ctx, o.mutant)
		defer remove()
	}
	if err != nil {
		return fail(2, err)
	}
	if o.once {
		o.clients = 32
	}
	if err := errors.Join(setAside(o.log), setAside(o.keep)); err != nil {
		return fail(2, err)
	}
	s, err := newSystem(program, o)
	if s != nil {
		defer s.stop()
	}
	if err != nil {
		return fail(2, err)
	}
	if o.once {
		return s.killOnce()
	}
	mode := fmt.Sprintf("Paxos Commit mode with %d servers", o.servers)
	if o.servers == 0 {
		mode = "last-resource mode"
	}
	fmt.Printf("2 services with %d clients each transfer money between %s; %s\n", o.clients,
		strings.ReplaceAll(o.databases, ",", " and "), mode)
	go s.printProgress()
	end := time.Now().Add(o.period)
	for round := 0; ctx.Err() == nil; round++ {
		if o.rounds > 0 && round == o.rounds || o.rounds == 0 && time.Now().After(end) {
			break
		}
		if err := s.injectFault(); err != nil {
			return fail(3, fmt.Errorf("unknown: %w", err))
		}
	}
	if ctx.Err() != nil {
		return fail(3, errors.New("unknown: interrupted"))
	}
	return s.check(o.keep, o.prompt)
}

// setAside renames the output file of an earlier run instead of overwriting it, because a run
// cannot be reproduced.
func setAside(file string) error {
	earlier, err := textfile.SetAside(file, nil)
	if earlier != "" {
		fmt.Printf("renamed the existing %s to %s\n", file, earlier)
	}
	return err
}

func fail(code int, err error) int {
	fmt.Fprintln(os.Stderr, "bank:", err)
	return code
}

// buildMutant builds this program with a mutant, for the servers and services to run.
func buildMutant(ctx context.Context, id string) (program string, remove func(), err error) {
	remove = func() {}
	bug, err := mutants.Find(id)
	if err != nil {
		return "", remove, err
	}
	fmt.Printf("mutant %s: %s\n", bug.ID, bug.Title)
	root, err := mutants.Root(ctx)
	if err != nil {
		return "", remove, err
	}
	dir, err := os.MkdirTemp("", "bank-mutant-")
	if err != nil {
		return "", remove, err
	}
	remove = func() { os.RemoveAll(dir) }
	overlay, err := bug.Overlay(root, dir)
	if err != nil {
		return "", remove, err
	}
	program = filepath.Join(dir, "bank")
	build := exec.CommandContext(ctx, "go", "build", "-overlay", overlay, "-o", program, "./bank")
	build.Dir = filepath.Join(root, "txn")
	if out, err := build.CombinedOutput(); err != nil {
		return "", remove, fmt.Errorf("build with %s: %w\n%s", id, err, out)
	}
	return program, remove, nil
}

func kindOf(name string) (testdb.Kind, error) {
	switch name {
	case "postgresql":
		return testdb.PostgreSQL, nil
	case "mariadb":
		return testdb.MariaDB, nil
	default:
		return 0, fmt.Errorf("database %q: want postgresql or mariadb", name)
	}
}
