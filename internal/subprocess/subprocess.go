// Package subprocess starts programs that read and write lines, and kills them with all that they have
// started.
package subprocess

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// Program is a process that runs.
type Program struct {
	Stdin  io.WriteCloser
	Stdout io.Reader
	cmd    *exec.Cmd
}

// Command is exec.Command for a process in a group of its own. Ctrl-C in the terminal then reaches
// only the caller, which has the time to end the process.
func Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	ownGroup(cmd)
	return cmd
}

// Start starts a Command in a folder.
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

// Kill ends the program at once, and what it has started. After Wait its number may be another's.
func (p *Program) Kill() { killGroup(p.cmd) }

// Signal sends a signal to the program, but not to what it has started.
func (p *Program) Signal(s os.Signal) error { return p.cmd.Process.Signal(s) }

// Wait waits for the end of the program, once Stdout has been read, and returns how it ended.
func (p *Program) Wait() error { return p.cmd.Wait() }
