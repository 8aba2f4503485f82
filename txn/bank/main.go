//go:build unix

// Command bank moves money between two real databases while it kills everything around it, and
// cuts and slows down the connections: of services, the servers that decide, and the databases.
// Then it counts the money, looks for what is still prepared, and has two checkers judge what the
// clients have seen. From the repository:
//
//	make bank
//	cd txn && go run ./bank --rounds 200 --databases postgresql,postgresql
//	cd txn && go run ./bank --servers 0  # the second database decides
//	cd txn && go run ./bank --mutant R08 # with a bug planted in the core, which it must find
//
// It needs PostgreSQL and MariaDB, and starts them in folders of its own, on this machine.
//
//	main.go     flags, and what happens when
//	system.go   the processes: databases, servers, services
//	service.go  what a service does: transfers and reads
//	faults.go   what happens to them
//	cable.go    the connections between them
//	judge.go    what must hold at the end
//	waits.go    how long people may wait
//
// Exit codes: 0 holds; 1 a violation; 2 bad usage, or a program is missing; 3 unknown.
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
	if len(os.Args) == 3 && strings.HasPrefix(os.Args[1], "play-") {
		play(os.Args[1], os.Args[2])
		return
	}
	var o options
	flag.DurationVar(&o.period, "for", time.Minute, "how long to move money, with faults")
	flag.IntVar(&o.rounds, "rounds", 0, "how many faults there are, in place of a time")
	flag.StringVar(&o.databases, "databases", "postgresql,mariadb", "two of postgresql and mariadb")
	flag.IntVar(&o.clients, "clients", 4, "clients in each of the two services that move money")
	flag.IntVar(&o.servers, "servers", 3, "how many decide: an odd number, or 0 if the second "+
		"database does")
	flag.StringVar(&o.mutant, "mutant", "", "plant this bug in the core, such as R08; needs Go")
	flag.StringVar(&o.keep, "history", "", "file for what the clients have seen")
	flag.StringVar(&o.log, "log", "", "file for what servers and services write to standard error")
	flag.BoolVar(&o.once, "once", false, "kill one service with 32 clients, and time how long "+
		"another one needs to finish what it has left")
	flag.BoolVar(&o.prompt, "prompt", false, "fail if people wait too long; for a machine that has "+
		"nothing else to do")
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
	deciding := fmt.Sprint(o.servers, " servers decide")
	if o.servers == 0 {
		deciding = "the second one decides"
	}
	fmt.Printf("2 services with %d clients each move money between %s; %s\n", o.clients,
		strings.ReplaceAll(o.databases, ",", " and "), deciding)
	go s.watch()
	end := time.Now().Add(o.period)
	for round := 0; ctx.Err() == nil; round++ {
		if o.rounds > 0 && round == o.rounds || o.rounds == 0 && time.Now().After(end) {
			break
		}
		if err := s.disturb(); err != nil {
			return fail(3, fmt.Errorf("unknown: %w", err))
		}
	}
	if ctx.Err() != nil {
		return fail(3, errors.New("unknown: interrupted"))
	}
	return s.judge(o.keep, o.prompt)
}

// setAside makes room for a file: no two runs see the same, so that of an earlier one stays.
func setAside(file string) error {
	earlier, err := textfile.SetAside(file, nil)
	if earlier != "" {
		fmt.Printf("%s of an earlier run is called %s now\n", file, earlier)
	}
	return err
}

func fail(code int, err error) int {
	fmt.Fprintln(os.Stderr, "bank:", err)
	return code
}

// buildMutant builds this program with a planted bug. Servers and services run it.
func buildMutant(ctx context.Context, id string) (program string, remove func(), err error) {
	remove = func() {}
	bug, err := mutants.Find(id)
	if err != nil {
		return "", remove, err
	}
	fmt.Printf("planted bug %s: %s\n", bug.ID, bug.Title)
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
