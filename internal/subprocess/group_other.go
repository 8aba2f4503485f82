//go:build !unix

package subprocess

import "os/exec"

func ownGroup(*exec.Cmd) {}

// killGroup kills only the process, because this system has no process groups.
func killGroup(cmd *exec.Cmd) { _ = cmd.Process.Kill() }
