//go:build unix

package testdb

import (
	"fmt"

	"paxoscommit/internal/subprocess"
)

// freeSharedMemory defines a shell function for a data directory that will not be started again. A
// killed PostgreSQL leaves a System V segment, whose ID is in its lock file, and Linux allows only
// 4,096 of them.
const freeSharedMemory = `
free_shared_memory() {
	set -- $(sed -n 7p "$1/postmaster.pid" 2>/dev/null)
	[ -z "$2" ] || ipcrm -m "$2" 2>/dev/null
}
`

// script reads the numbers of processes, a line each, until this program ends. Then it ends the
// last process, unless that is 0, and removes the folder $1, if there is one. The other processes
// of the server may write there a moment longer.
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

// guard is a shell that outlives this program by a moment. If the program is killed, or a test runs
// into its limit, it does not call Stop, and the shell ends the server.
type guard struct {
	folder string
	shell  *subprocess.Program
}

// newGuard starts a guard. It removes the folder too, unless that is "".
func newGuard(folder string) (*guard, error) {
	shell, err := subprocess.Start([]string{"sh", "-c", script, "sh", folder}, "", nil)
	if err != nil {
		return nil, fmt.Errorf("servers: %w", err)
	}
	return &guard{folder, shell}, nil
}

// watch names the process that must not outlive this program; 0 is none.
func (g *guard) watch(process int) error {
	if _, err := fmt.Fprintln(g.shell.Stdin, process); err != nil {
		return fmt.Errorf("servers: the shell that ends the server has ended: %w", err)
	}
	return nil
}

// end lets the guard do its work now, and waits for it.
func (g *guard) end() error {
	if err := g.shell.Stdin.Close(); err != nil {
		return fmt.Errorf("servers: %w", err)
	}
	if err := g.shell.Wait(); err != nil {
		return fmt.Errorf("servers: cannot remove %s: %w", g.folder, err)
	}
	return nil
}
