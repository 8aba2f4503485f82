package compat

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"paxoscommit/internal/loopback"
)

var (
	metricType   = regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)$`)
	metricSample = regexp.MustCompile(`(?m)^(\w+)\{(.*)\} `)
	metricLabel  = regexp.MustCompile(`(\w+)="`)
)

// ServerInterface runs a cluster of three servers with their data in dir. It returns a line for
// each HTTP endpoint, metric and label, and for the exit codes and JSON fields of the commands that
// query servers.
func (p Program) ServerInterface(dir string) ([]string, error) {
	var addresses [4]string
	for i := range addresses {
		port, err := loopback.Reserve()
		if err != nil {
			return nil, err
		}
		defer port.Release()
		addresses[i] = port.Address()
	}
	servers, monitor := strings.Join(addresses[:3], ","), addresses[3]
	for id := 1; id <= 3; id++ {
		n := strconv.Itoa(id)
		serve := exec.Command(p.File, "serve", "--id", n, "--servers", servers,
			"--data", filepath.Join(dir, "server"+n))
		if id == 1 {
			serve.Args = append(serve.Args, "--http", monitor)
		}
		if err := serve.Start(); err != nil {
			return nil, err
		}
		defer func() { _, _ = serve.Process.Kill(), serve.Wait() }() // Wait only reports the kill
	}
	if err := p.awaitReady(servers); err != nil {
		return nil, err
	}
	lines, err := endpoints(monitor)
	if err != nil {
		return nil, err
	}
	for _, sample := range []string{"status --json", "outcome --json 1000100100000007_3"} {
		more, err := p.describe(sample, append(strings.Fields(sample), "--servers", servers)...)
		if err != nil {
			return nil, err
		}
		lines = append(lines, more...)
	}
	return lines, nil
}

// awaitReady waits until all servers are ready and connected to each other.
func (p Program) awaitReady(servers string) error {
	for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
		code, stdout, stderr, err := p.Run("status", "--servers", servers)
		if err != nil || code == 0 {
			return err
		}
		if time.Since(start) > time.Minute {
			return fmt.Errorf("servers %s are not ready after a minute:\n%s%s", servers, stdout, stderr)
		}
	}
}

// endpoints returns a line for each HTTP endpoint of a ready server, and for its metrics.
func endpoints(address string) (lines []string, err error) {
	client := http.Client{Timeout: time.Minute}
	for _, path := range []string{"/healthz", "/readyz", "/metrics"} {
		response, err := client.Get("http://" + address + path)
		if err != nil {
			return nil, err
		}
		body, err := io.ReadAll(response.Body)
		if err := errors.Join(err, response.Body.Close()); err != nil {
			return nil, err
		}
		lines = append(lines, fmt.Sprintf("status of GET %s: %d", path, response.StatusCode))
		for _, m := range metricType.FindAllSubmatch(body, -1) {
			lines = append(lines, fmt.Sprintf("metric %s %s", m[1], m[2]))
		}
		for _, m := range metricSample.FindAllSubmatch(body, -1) {
			for _, label := range metricLabel.FindAllSubmatch(m[2], -1) {
				lines = append(lines, fmt.Sprintf("label %s of %s", label[1], m[1]))
			}
		}
	}
	return lines, nil
}
