package txn

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/require"
)

var etcdProgram = flag.String("etcd", "", "the etcd to compare the servers with")

// decisionService is three processes that store decisions.
type decisionService struct {
	name       string
	processes  [3]*childProcess // the leader first, if there is one
	web        []string
	syncMetric string
	connect    func() decider // opens a client with its own connections
	clients    []decider
}

// A decider stores one decision.
type decider func(context.Context) error

// spread returns a decider for this many callers, which gives each of its clients an equal share.
func (s *decisionService) spread(b *testing.B, callers, clients int) decider {
	for len(s.clients) < clients {
		decide := s.connect()
		require.NoError(b, decide(b.Context())) // so that no handshake is measured
		s.clients = append(s.clients, decide)
	}
	idle := make(chan decider, callers)
	for i := range callers {
		idle <- s.clients[i%clients]
	}
	return func(ctx context.Context) error {
		decide := <-idle
		defer func() { idle <- decide }()
		return decide(ctx)
	}
}

func startDecisionServices(b *testing.B) []*decisionService {
	all := []*decisionService{startServeProcesses(b)}
	if *etcdProgram != "" {
		all = append(all, startEtcd(b))
	}
	return all
}

// startServeProcesses decides by committing an empty transaction of two stores in memory.
func startServeProcesses(b *testing.B) *decisionService {
	program := buildOps(b)
	c := newProcessCluster(b)
	stores := [2]*memstore.Store{memstore.New(), memstore.New()}
	c.serveAll(program, program, program)
	connect := func() decider {
		first, second := NewResource(1, stores[0]), NewResource(2, stores[1])
		client := c.open(longTimeouts, first, second)
		return func(ctx context.Context) error {
			tx, err := client.Begin(ctx, first, second)
			if err != nil {
				return err
			}
			return tx.Commit(ctx)
		}
	}
	return &decisionService{
		name: "serve", processes: c.processes, web: c.web, connect: connect,
		syncMetric: "paxoscommit_log_sync_duration_seconds_count",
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
	var keys atomic.Int64
	s.connect = func() decider { return connectEtcd(s.web[leader], &keys) }
	return s
}

func connectEtcd(address string, keys *atomic.Int64) decider {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true)
	client := http.Client{Transport: &http.Transport{Protocols: &protocols}, Timeout: waitTimeout}
	return func(context.Context) error {
		// A gRPC frame with a PutRequest: a key of 16 bytes, and a value of one.
		put := fmt.Appendf(nil, "\x00\x00\x00\x00\x15\x0a\x10%016x\x12\x01c", keys.Add(1))
		response, err := client.Post("http://"+address+"/etcdserverpb.KV/Put", "application/grpc",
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
}

// serviceUsage is summed over the processes, except for the peak memory of the largest.
type serviceUsage struct{ cpuSeconds, syncs, bytes, peakMB float64 }

func (s *decisionService) usage(b *testing.B) (u serviceUsage) {
	for i, p := range s.processes {
		u.cpuSeconds += p.cpuSeconds(b)
		u.bytes += p.readProc(b, "io", `^wchar: (\d+)`)
		u.peakMB = max(u.peakMB, p.peakMiB(b))
		u.syncs += sumOf(b, "^"+s.syncMetric+`\S* (\S+)`, fetchPage(s.web[i], "/metrics"))
	}
	return u
}

// BenchmarkServerCapacity measures what a decision costs the servers, and etcd with -etcd. They
// take turns of a second.
func BenchmarkServerCapacity(b *testing.B) {
	all := startDecisionServices(b)
	// The number of clients only rises, so none is idle.
	for _, c := range []struct{ callers, clients int }{
		{1, 1}, {128, 1}, {16, 16}, {128, 16}, {128, 128},
	} {
		deciders := make([]decider, len(all))
		for i, s := range all {
			deciders[i] = s.spread(b, c.callers, c.clients)
		}
		b.Run(fmt.Sprintf("callers=%d,clients=%d", c.callers, c.clients), func(b *testing.B) {
			before, decisions := make([]serviceUsage, len(all)), make([]float64, len(all))
			for i, s := range all {
				before[i] = s.usage(b)
			}
			for b.Loop() {
				for i, decide := range deciders {
					n, _ := runClients(b, c.callers, time.Second, decide)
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
	decide := s.spread(b, 1, 1)
	if slow > 0 {
		tracer := startChild(b, "strace", "-f", "-p", fmt.Sprint(s.processes[slow-1].Process.Pid),
			"-e", "trace=fsync,fdatasync", "-e", "inject=fsync,fdatasync:delay_enter=90ms")
		defer tracer.stop(syscall.SIGKILL)
		tracer.awaitOutput(b, "attached")
		defer tracer.awaitOutput(b, "DELAYED") // or nothing was measured
	}
	for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		begun := time.Now()
		require.NoError(b, decide(b.Context()))
		ms = append(ms, time.Since(begun).Seconds()*1000)
	}
	return ms
}
