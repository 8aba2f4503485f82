// Package subprocess starts child processes with piped input and output, and kills them with their
// process group.
package subprocess

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// A Program is a running child process.
type Program struct {
	Stdin  io.WriteCloser
	Stdout io.Reader
	cmd    *exec.Cmd
}

// Command is exec.Command with a new process group. Ctrl-C then reaches only the caller, which can
// shut the child down gracefully.
func Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	ownGroup(cmd)
	return cmd
}

// Start runs a command in the directory dir.
func Start(command []string, dir string, stderr io.Writer) (*Program, error) {
	cmd := Command(command[0], command[1:]...)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = dir, stderr, time.Second
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the program: %w", err)
	}
	return &Program{Stdin: stdin, Stdout: stdout, cmd: cmd}, nil
}

// Kill kills the process group. Do not call it after Wait, when the process ID may be reused.
func (p *Program) Kill() { killGroup(p.cmd) }

// Signal sends a signal to the process, but not to its children.
func (p *Program) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Wait waits for the process to exit. Read Stdout to its end first.
func (p *Program) Wait() error { return p.cmd.Wait() }
