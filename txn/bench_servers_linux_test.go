package txn

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

var etcdProgram = flag.String("etcd", "", "the etcd to compare the servers with")

// decisionService is three processes that store decisions.
type decisionService struct {
	name       string
	processes  [3]*childProcess // the leader first, if there is one
	web        []string
	syncMetric string
	decide     func(context.Context) error
}

func startDecisionServices(b *testing.B) []*decisionService {
	all := []*decisionService{startServeProcesses(b)}
	if *etcdProgram != "" {
		all = append(all, startEtcd(b))
	}
	return all
}

// startServeProcesses decides by committing a transaction of two databases that do nothing.
func startServeProcesses(b *testing.B) *decisionService {
	program := buildOps(b)
	c, first, second := newProcessCluster(b), &quick{n: 1}, &quick{n: 2}
	c.serveAll(program, program, program)
	client := c.open(longTimeouts, first, second)
	return &decisionService{
		"serve", c.processes, c.web, "paxoscommit_log_sync_duration_seconds_count",
		func(ctx context.Context) error {
			tx, err := client.Begin(ctx, first, second)
			if err != nil {
				return err
			}
			return tx.Commit(ctx)
		},
	}
}

// startEtcd decides with one gRPC put at the leader.
func startEtcd(b *testing.B) *decisionService {
	s := &decisionService{
		name: "etcd", web: reserveThree(b), syncMetric: "etcd_disk_wal_fsync_duration_seconds_count",
	}
	peers := reserveThree(b)
	members := fmt.Sprintf("n0=http://%s,n1=http://%s,n2=http://%s", peers[0], peers[1], peers[2])
	for i := range peers {
		client, peer := "http://"+s.web[i], "http://"+peers[i]
		s.processes[i] = startChild(b, "env", "GOMAXPROCS=1", *etcdProgram, // as serve does
			"--name", fmt.Sprint("n", i), "--data-dir", b.TempDir(), "--initial-cluster", members,
			"--listen-client-urls", client, "--advertise-client-urls", client,
			"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer)
	}
	var leader int
	require.Eventually(b, func() bool {
		leader = slices.IndexFunc(s.web, func(address string) bool {
			return strings.Contains(fetchPage(address, "/metrics"), "\netcd_server_is_leader 1")
		})
		return leader >= 0
	}, waitTimeout, 100*time.Millisecond)
	s.processes[0], s.processes[leader] = s.processes[leader], s.processes[0]
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	client := http.Client{Transport: &http.Transport{Protocols: &protocols}, Timeout: waitTimeout}
	var keys atomic.Int64
	s.decide = func(context.Context) error {
		// A gRPC frame with a PutRequest: a key of 16 bytes, and a value of one.
		put := fmt.Appendf(nil, "\x00\x00\x00\x00\x15\x0a\x10%016x\x12\x01c", keys.Add(1))
		response, err := client.Post("http://"+s.web[leader]+"/etcdserverpb.KV/Put", "application/grpc",
			bytes.NewReader(put))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		_, err = io.Copy(io.Discard, response.Body)
		if err == nil && response.Trailer.Get("grpc-status") != "0" {
			err = fmt.Errorf("put failed: %v %v", response.Header, response.Trailer)
		}
		return err
	}
	return s
}

// sumOf adds the numbers that the groups of a pattern match.
func sumOf(b *testing.B, pattern, text string) (sum float64) {
	match := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(text)
	require.NotNil(b, match, pattern)
	for _, group := range match[1:] {
		n, err := strconv.ParseFloat(group, 64)
		require.NoError(b, err)
		sum += n
	}
	return sum
}

// serviceUsage is summed over the processes, except for the peak memory of the largest.
type serviceUsage struct{ cpuSeconds, syncs, bytes, peakMB float64 }

func (s *decisionService) usage(b *testing.B) (u serviceUsage) {
	for i, p := range s.processes {
		read := func(file, pattern string) float64 {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", p.Process.Pid, file))
			require.NoError(b, err)
			return sumOf(b, pattern, string(text))
		}
		u.cpuSeconds += read("stat", `\) (?:\S+ ){11}(\d+) (\d+)`) / 100
		u.bytes += read("io", `^wchar: (\d+)`)
		u.peakMB = max(u.peakMB, read("status", `^VmHWM:\s+(\d+)`)/1024)
		u.syncs += sumOf(b, "^"+s.syncMetric+`\S* (\S+)`, fetchPage(s.web[i], "/metrics"))
	}
	return u
}

// BenchmarkServerCapacity measures what a decision costs the servers, and etcd with -etcd. They
// take turns of a second.
func BenchmarkServerCapacity(b *testing.B) {
	all := startDecisionServices(b)
	for _, callers := range []int{1, 32, 320} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			before, decisions := make([]serviceUsage, len(all)), make([]float64, len(all))
			for i, s := range all {
				before[i] = s.usage(b)
			}
			for b.Loop() {
				for i, s := range all {
					n, _ := runClients(b, callers, time.Second, s.decide)
					decisions[i] += float64(n)
				}
			}
			b.ReportMetric(0, "ns/op")
			for i, s := range all {
				u := s.usage(b)
				b.ReportMetric(decisions[i]/(u.cpuSeconds-before[i].cpuSeconds), s.name+"/cpu-s")
				b.ReportMetric((u.syncs-before[i].syncs)/decisions[i], s.name+"-syncs")
				b.ReportMetric((u.bytes-before[i].bytes)/decisions[i], s.name+"-bytes")
				b.ReportMetric(u.peakMB, s.name+"-MB")
			}
		})
	}
}

// BenchmarkSlowDisk reports the median latency of one caller while strace delays each sync of one
// process by 90 ms, and its ratio to the healthy median. The cases take turns of a second.
func BenchmarkSlowDisk(b *testing.B) {
	if _, err := exec.LookPath("strace"); err != nil {
		b.Skip("apt-get install strace")
	}
	for _, s := range startDecisionServices(b) {
		b.Run(s.name, func(b *testing.B) {
			var took [4][]float64 // by the number of the slow process; 0 for none
			for b.Loop() {
				for slow := range took {
					took[slow] = append(took[slow], s.probe(b, slow)...)
				}
			}
			median := func(ms []float64) float64 { return slices.Sorted(slices.Values(ms))[len(ms)/2] }
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(median(took[0]), "healthy-ms")
			for i, ms := range took[1:] {
				b.ReportMetric(median(ms), fmt.Sprintf("slow%d-ms", i+1))
				b.ReportMetric(median(ms)/median(took[0]), fmt.Sprintf("slow%d/healthy", i+1))
			}
		})
	}
}

// probe returns the latencies of one turn, in milliseconds.
func (s *decisionService) probe(b *testing.B, slow int) (ms []float64) {
	if slow > 0 {
		tracer := startChild(b, "strace", "-f", "-p", fmt.Sprint(s.processes[slow-1].Process.Pid),
			"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=90ms")
		defer tracer.stop(syscall.SIGKILL)
		tracer.awaitOutput(b, "attached")
		defer tracer.awaitOutput(b, "DELAYED") // or nothing was measured
	}
	for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		begun := time.Now()
		require.NoError(b, s.decide(b.Context()))
		ms = append(ms, time.Since(begun).Seconds()*1000)
	}
	return ms
}
