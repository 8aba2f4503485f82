//go:build !unix

package subprocess

import "os/exec"

func ownGroup(*exec.Cmd) {}

// killGroup ends the command. What it has started goes on, as this system has no process groups.
func killGroup(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
