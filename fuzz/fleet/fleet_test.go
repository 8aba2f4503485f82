// Package fleet_test runs the launch files for ssh, Slurm and Kubernetes locally.
package fleet_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// ssh is a fake ssh that runs the command locally. The host named lost is unreachable.
const ssh = `#!/bin/bash
echo "$1" >>called
[[ $1 != lost ]] || exit 255
exec bash -c "$2"
`

// install puts the command on the PATH and returns its directory.
func install(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts a process for each shard")
	}
	bin := t.TempDir()
	// go run caches the linked binary.
	text, err := exec.CommandContext(t.Context(), "go", "run", "-exec", "cp",
		"paxoscommit/cmd/paxoscommit", bin+"/paxoscommit").CombinedOutput()
	require.NoError(t, err, "%s", text)
	t.Setenv("PATH", bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	return bin
}

// The shards of a lost host are missing. A second invocation runs only those.
func TestSSHCampaignResumesMissingParts(t *testing.T) {
	bin, dir := install(t), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(bin, "ssh"), []byte(ssh), 0o755))
	script, err := filepath.Abs("fuzz.sh")
	require.NoError(t, err)
	for _, c := range []struct {
		hosts  string
		runs   string
		code   int
		want   string
		called int
	}{
		{"a lost", "100", 3, "missing or were interrupted: 1,3,5,7", 8},
		{"b c", "100", 0, "Holds: no violation in 100 runs", 12},
		{"b", "100", 0, "Holds: no violation in 100 runs", 12},
		{"b", "200", 0, "Holds: no violation in 200 runs", 20},
	} {
		cmd := exec.CommandContext(t.Context(), script, c.hosts, "--runs", c.runs, "--faults", "drops")
		cmd.Dir = dir
		text, _ := cmd.CombinedOutput()
		require.Equal(t, c.code, cmd.ProcessState.ExitCode(), "%s", text)
		require.Contains(t, string(text), c.want)
		called, err := os.ReadFile(filepath.Join(dir, "called"))
		require.NoError(t, err)
		require.Equal(t, c.called, strings.Count(string(called), "\n"))
	}
}

// The arguments of the Kubernetes job must cover the whole campaign, over all completion indexes.
// The last --runs flag wins, so the test can reduce the number of runs.
func TestKubernetesArgumentsCoverWholeCampaign(t *testing.T) {
	install(t)
	text, err := os.ReadFile("fuzz.yaml")
	require.NoError(t, err)
	found := regexp.MustCompile(`args: \[(.*)\]`).FindSubmatch(text)
	require.NotNil(t, found)
	var logs bytes.Buffer
	for k := range 8 {
		args := strings.ReplaceAll(string(found[1]), "$(JOB_COMPLETION_INDEX)", strconv.Itoa(k))
		list := append(strings.Split(args, ", "), "--runs=100")
		part := exec.CommandContext(t.Context(), "paxoscommit", list...)
		part.Stdout, part.Stderr = &logs, &logs // as kubectl logs shows them
		require.NoError(t, part.Run(), "%s", &logs)
	}
	merge := exec.CommandContext(t.Context(), "paxoscommit", "merge", "-")
	merge.Stdin = &logs
	text, err = merge.CombinedOutput()
	require.NoError(t, err, "%s", text)
	require.Contains(t, string(text), "Holds: no violation in 100 runs")
}

// Slurm appends to a shard's output, because it may requeue the shard. A later campaign must be
// able to use the same directory.
func TestSlurmCampaignsCanReuseDirectory(t *testing.T) {
	install(t)
	script, err := filepath.Abs("fuzz.slurm")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	for _, night := range []struct{ seed, restarts string }{{"1", ""}, {"2", "0"}, {"2", "1"}} {
		for k := range 8 {
			out, err := os.OpenFile(fmt.Sprintf("part-%d.json", k),
				os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666)
			require.NoError(t, err)
			part := exec.CommandContext(t.Context(), "bash", script, "--runs", "100", "--seed", night.seed)
			part.Env = append(os.Environ(), "SLURM_CPUS_ON_NODE=1", "SLURM_ARRAY_TASK_ID="+strconv.Itoa(k),
				"SLURM_RESTART_COUNT="+night.restarts)
			part.Stdout = out
			require.NoError(t, part.Run())
			require.NoError(t, out.Close())
		}
		merge := exec.CommandContext(t.Context(), "bash", "-c", "paxoscommit merge part-*.json")
		text, err := merge.CombinedOutput()
		require.NoError(t, err, "%s", text)
		require.Regexp(t, `seed +`+night.seed+`,`, string(text))
	}
	text, err := os.ReadFile("part-0.json")
	require.NoError(t, err)
	require.Equal(t, 2, bytes.Count(text, []byte("\n")), "a requeued shard appends a line")
}
