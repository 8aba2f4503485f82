package storage

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var kills = flag.Int("kills", 0, "how many real processes each test without simtest kills")

const (
	envJob = "STORAGE_JOB"
	envDir = "STORAGE_DIR"
	ready  = "ready\n"
)

// A Job is the work of a real process. It calls allowKill once, when it may be killed.
type Job func(dir string, allowKill func()) error

// Main runs the tests, or the job for which Kill has started this process.
func Main(m *testing.M, jobs map[string]Job) {
	job := jobs[os.Getenv(envJob)]
	if job == nil {
		m.Run()
		return
	}
	go func() {
		if err := job(os.Getenv(envDir), func() { fmt.Print(ready) }); err != nil {
			panic(err)
		}
	}()
	_, _ = io.Copy(io.Discard, os.Stdin) // it ends if the parent dies first
	os.Exit(1)
}

// Trials returns the flag -kills, and skips the test without it.
func Trials(t *testing.T) int {
	t.Helper()
	if *kills == 0 {
		t.Skip("depends on real time: use -kills 300")
	}
	return *kills
}

// Kill starts a process with a job of Main, and sends it SIGKILL at a random instant.
func Kill(t *testing.T, job, dir string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), envJob+"="+job, envDir+"="+dir)
	cmd.Stderr = os.Stderr
	_, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	line, _ := bufio.NewReader(out).ReadString('\n')
	require.Equal(t, ready, line)
	time.Sleep(rand.N(5 * time.Millisecond))
	require.NoError(t, cmd.Process.Kill())
	require.EqualError(t, cmd.Wait(), "signal: killed")
}
