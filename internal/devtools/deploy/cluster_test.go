//go:build unix

package deploy

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxoscommit/internal/loopback"

	"github.com/stretchr/testify/require"
)

// program is paxoscommit-ops, built by the RUN instruction of the Dockerfile.
var program string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "deploy")
	if err == nil {
		program = filepath.Join(dir, "paxoscommit-ops")
		err = build(dir)
	}
	code := 1
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		code = m.Run()
	}
	os.RemoveAll(dir)
	os.Exit(code)
}

func build(dir string) error {
	dockerfile, err := os.ReadFile("../../../deploy/Dockerfile")
	if err != nil {
		return err
	}
	run := regexp.MustCompile(`(?m)^RUN (.*)$`).FindSubmatch(dockerfile)
	if run == nil {
		return fmt.Errorf("no RUN instruction in:\n%s", dockerfile)
	}
	cmd := exec.Command("sh", "-c", strings.ReplaceAll(string(run[1]), "/out/", `"$OUT"/`))
	cmd.Dir, cmd.Env, cmd.Stderr = "../../..", append(os.Environ(), "OUT="+dir), os.Stderr
	if err := cmd.Run(); err != nil {
		return err
	}
	return syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}) // a test aborts a server
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../../deploy", file))
	require.NoError(t, err)
	return string(text)
}

// cluster runs the three servers of a deployment as local processes, with certificates from
// certs.sh. It overrides their addresses and paths, and keeps all other arguments.
type cluster struct {
	t    *testing.T
	dir  string
	args func(id int) []string
	env  []string

	// By server number.
	servers         [4]*exec.Cmd
	addresses, http [4]string
}

func newCluster(t *testing.T, args func(id int) []string, env ...string) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), args: args, env: env}
	for _, args := range [][]string{{c.dir, "server", "127.0.0.1"}, {c.dir, "operator"}} {
		out, err := exec.CommandContext(t.Context(), "../../../deploy/certs.sh", args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	reserve := func() string {
		port, err := loopback.Reserve()
		require.NoError(t, err)
		t.Cleanup(func() { port.Release() })
		return port.Address()
	}
	for id := 1; id <= 3; id++ {
		c.addresses[id], c.http[id] = reserve(), reserve()
	}
	for id := 1; id <= 3; id++ {
		t.Cleanup(func() { c.kill(id) })
		c.start(id)
	}
	return c
}

func (c *cluster) file(name string) string { return filepath.Join(c.dir, name) }

// localFlags returns the flags that lead to this cluster.
func (c *cluster) localFlags(certificate string) []string {
	return []string{
		"--servers", strings.Join(c.addresses[1:], ","), "--ca", c.file("ca.pem"),
		"--cert", c.file(certificate + ".pem"), "--key", c.file(certificate + ".key"),
	}
}

// overridden matches the flags that name addresses and paths of the real deployment.
var overridden = regexp.MustCompile(`--(servers|listen|http|data|cert|key|ca)[ =]\S+`)

func (c *cluster) start(id int) {
	args := strings.Fields(overridden.ReplaceAllString(strings.Join(c.args(id), " "), ""))
	args = append(args, "--listen", c.addresses[id], "--http", c.http[id],
		"--data", c.file(strconv.Itoa(id)))
	cmd := exec.Command(program, append(args, c.localFlags("server")...)...)
	cmd.Env, cmd.Stderr = append([]string{}, c.env...), c.t.Output()
	require.NoError(c.t, cmd.Start())
	c.servers[id] = cmd
}

// wait waits until a server exits by itself.
func (c *cluster) wait(id int) *os.ProcessState {
	c.t.Helper()
	cmd := c.servers[id]
	limit := time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() })
	_ = cmd.Wait() // the caller checks the exit status
	require.True(c.t, limit.Stop(), "server %d has not exited within a minute", id)
	return cmd.ProcessState
}

func (c *cluster) kill(id int) {
	if cmd := c.servers[id]; cmd != nil && cmd.ProcessState == nil {
		_, _ = cmd.Process.Kill(), cmd.Wait() // Wait only reports the kill
	}
}

func (c *cluster) loseDisk(id int) {
	c.kill(id)
	require.NoError(c.t, os.RemoveAll(c.file(strconv.Itoa(id))))
}

func (c *cluster) eventually(condition func() bool) {
	c.t.Helper()
	require.Eventually(c.t, condition, time.Minute, 100*time.Millisecond)
}

// awaitHealthy waits until the status command exits with 0.
func (c *cluster) awaitHealthy() {
	c.t.Helper()
	args := append([]string{"status", "--cluster", "shop"}, c.localFlags("operator")...)
	c.eventually(func() bool {
		return exec.CommandContext(c.t.Context(), program, args...).Run() == nil
	})
}

// get returns the HTTP status of a path on a server, or 0 if there is no response.
func (c *cluster) get(id int, path string) int {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+c.http[id]+path, nil)
	if err != nil {
		return 0
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	return response.StatusCode
}
