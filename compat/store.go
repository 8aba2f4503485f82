package compat

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The subdirectories of testdata that Store writes, each with a directory per version.
const (
	violated = "schedules/violated" // minimized; they must keep violating the same property
	runs     = "schedules/runs"     // whole runs, whose replay may diverge
	spaces   = "spaces"             // state spaces, from explore --write
	parts    = "parts"              // campaign shards, from fuzz --part
)

// Store writes the files that users keep (schedules, state spaces and campaign parts) under the
// name of the version. The program must run in testdata.
func (p Program) Store(version string) error {
	dir := func(kind string) string { return filepath.Join(kind, version) }
	for _, kind := range []string{violated, runs, spaces, parts} {
		if err := os.MkdirAll(filepath.Join(p.Dir, dir(kind)), 0o755); err != nil {
			return err
		}
	}
	found, err := os.MkdirTemp("", "compat")
	if err != nil {
		return err
	}
	defer os.RemoveAll(found)
	for _, protocol := range []string{"2pc", "3pc", "3pc-course", "3pc-timeouts"} {
		file := filepath.Join(found, protocol)
		_, _, _, err := p.Run("fuzz", "--protocol", protocol, "--runs", "20000", "--save", file)
		if err := errors.Join(err, p.keep(dir(violated), protocol, "minimize", file)); err != nil {
			return err
		}
	}
	// A file has the oldest format that can express it, so some need a feature of the newest.
	const export = "fuzz --runs 1 --first 5 --save /dev/null --export-schedule"
	for _, f := range []struct{ kind, name, command, flags string }{
		{runs, "2pc", export, "--protocol 2pc"},
		{runs, "3pc", export, "--protocol 3pc"},
		{runs, "paxos-commit", export, "--protocol paxos-commit"},
		{runs, "faster-paxos-commit", export, "--protocol faster-paxos-commit"},
		{runs, "three-participants", export, "--rms 3"},
		{spaces, "small", "explore --write", "--rms 1 --acceptors 1"},
		{spaces, "two-transactions", "explore --write", "--protocol 2pc --rms 1 --txns 2"},
		{spaces, "crash", "explore --write", "--protocol 2pc --rms 1 --crashes 1"},
		{
			spaces, "acceptor-crash", "explore --write",
			"--protocol faster-paxos-commit-keep1 --rms 1 --acceptors 1 --crashes 1",
		},
		{spaces, "replicas", "explore --write", "--protocol replicated-2pc --replicas 3"},
		{
			spaces, "replica-crash", "explore --write",
			"--protocol replicated-2pc --replicas 1 --takeovers 1 --crashes 1",
		},
	} {
		file := filepath.Join(dir(f.kind), f.name)
		args := append(append(strings.Fields(f.command), file), strings.Fields(f.flags)...)
		code, _, stderr, err := p.Run(args...)
		if err != nil || code > 1 || code == 1 && f.kind != runs { // a run may violate a property
			return fmt.Errorf("%s: exit code %d, %s", file, code, cmp.Or(stderr, fmt.Sprint(err)))
		}
	}
	for _, k := range []string{"0", "1"} {
		if err := p.keep(dir(parts), k+".json", "fuzz", "--runs", "2000", "--seed", "7", "--part",
			k+"/2"); err != nil {
			return err
		}
	}
	return nil
}

// keep writes what a command prints to a file.
func (p Program) keep(dir, name string, args ...string) error {
	code, stdout, stderr, err := p.Run(args...)
	if err != nil || code != 0 {
		return fmt.Errorf("%s: exit code %d, %s", strings.Join(args, " "), code,
			cmp.Or(stderr, fmt.Sprint(err)))
	}
	return os.WriteFile(filepath.Join(p.Dir, dir, name), []byte(stdout), 0o666)
}
