//go:build unix

package testdb

import (
	"fmt"

	"paxoscommit/internal/subprocess"
)

// freeSharedMemory defines a shell function for a data directory whose server has exited. A
// killed PostgreSQL leaves a System V segment, whose ID is in its lock file, and Linux allows only
// 4,096 of them.
const freeSharedMemory = `
free_shared_memory() {
	set -- $(sed -n 7p "$1/postmaster.pid" 2>/dev/null)
	[ -z "$2" ] || ipcrm -m "$2" 2>/dev/null
}
`

// script reads one PID per line until its input closes. It then kills the last one, unless that is
// 0, and removes the directory $1, if given. It retries because backends may still write there.
const script = freeSharedMemory + `
while read -r line; do process=$line; done
[ "${process:-0}" = 0 ] || kill -9 "$process"
[ "$1" ] || exit 0
free_shared_memory "$1/data"
for try in 1 2 3 4 5 6 7 8 9; do
	rm -rf "$1" && exit 0
	sleep 1
done
exit 1`

// guard is a watchdog shell that kills the server when this process exits. A process that is killed
// or times out never calls Stop.
type guard struct {
	shell *subprocess.Program
	dir   string
}

// newGuard starts a guard. It also removes dir, unless that is empty.
func newGuard(dir string) (*guard, error) {
	shell, err := subprocess.Start([]string{"sh", "-c", script, "sh", dir}, "", nil)
	if err != nil {
		return nil, fmt.Errorf("testdb: %w", err)
	}
	return &guard{shell, dir}, nil
}

// watch sets the PID to kill, or none if it is 0.
func (g *guard) watch(process int) error {
	if _, err := fmt.Fprintln(g.shell.Stdin, process); err != nil {
		return fmt.Errorf("testdb: the watchdog shell has exited: %w", err)
	}
	return nil
}

// end triggers the cleanup, and waits for it.
func (g *guard) end() error {
	if err := g.shell.Stdin.Close(); err != nil {
		return fmt.Errorf("testdb: %w", err)
	}
	if err := g.shell.Wait(); err != nil {
		return fmt.Errorf("testdb: cannot remove %s: %w", g.dir, err)
	}
	return nil
}
