// Package readindex is a register on go.etcd.io/raft/v3. It reads with ReadIndex, and retries that
// with the same context. With v3.6.0 a late response to the first attempt can confirm a newer read
// on a deposed leader (etcd issue 20418).
//
// This module builds the package with v3.6.0. The enclosing one builds it with v3.7.0.
package readindex

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"

	"paxoscommit/examples/simtest/libraries/register"
	"paxoscommit/simtest"
)

// StaleRead is a plan that simtest printed for the default cluster with v3.6.0.
const StaleRead = `seed 76 on 2026-12-31+16.076076s;
	slow n1 n3 at 2.867s for 1.515s; mute n1 n3 at 4.187s for 3.757s;
	mute n3 n1 at 3.873s for 5.52s; slow n1 n2 at 2.867s for 1.515s;
	c4 #13; c2 #28; c1 #42`

// A Cluster is the configuration of three replicas. CheckQuorum is off, which is the default.
type Cluster struct {
	Tick    time.Duration // between heartbeats; an election starts after 10 to 20 ticks
	Retry   time.Duration // of ReadIndex
	PreVote bool
}

// Default has a heartbeat every 100 ms, and retries after 500 ms.
func Default() Cluster {
	return Cluster{Tick: 100 * time.Millisecond, Retry: 500 * time.Millisecond}
}

// Configurations returns the default cluster, and one that no fault pattern was tuned on.
func Configurations() map[string]Cluster {
	return map[string]Cluster{
		"default": Default(),
		"other":   {Tick: 60 * time.Millisecond, Retry: 350 * time.Millisecond, PreVote: true},
	}
}

// Setup declares the replicas and their clients.
func (c Cluster) Setup(w *simtest.World) {
	const first = `{"metadata":{"conf_state":{"voters":[1,2,3]},"index":1,"term":1}}`
	for i, name := range register.Nodes() {
		disk := raft.NewMemoryStorage() // survives a crash
		if err := decodeInto(json.NewDecoder(strings.NewReader(first)), disk.ApplySnapshot); err != nil {
			w.Errorf("bootstrap of %s: %v", name, err)
		}
		w.Process(name, func(ctx context.Context, h *simtest.Host) error {
			r := &replica{Cluster: c, host: h, disk: disk, node: raft.RestartNode(&raft.Config{
				ID: uint64(i + 1), ElectionTick: 10, HeartbeatTick: 1, PreVote: c.PreVote,
				Storage: disk, MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
				Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
			})}
			defer r.node.Stop()
			return r.run(ctx)
		})
	}
	register.Clients(w)
}

type replica struct {
	Cluster
	host    *simtest.Host
	node    raft.Node
	disk    *raft.MemoryStorage
	peers   []chan any
	reads   atomic.Int64
	waiting sync.Map // a channel for each request, by its entry or its read context

	value   int
	applied uint64
	pending []raft.ReadState
}

func (r *replica) run(ctx context.Context) error {
	for i, name := range register.Nodes() {
		r.peers = append(r.peers, make(chan any, 100))
		go r.send(ctx, name+":90", r.peers[i])
	}
	go register.Accept(r.host, ":90", func(c net.Conn) {
		var err error
		for d := json.NewDecoder(c); err == nil; {
			err = decodeInto(d, with(ctx, r.node.Step))
		}
	})
	go register.Serve(r.host, func(v int) (int, error) { return r.request(ctx, v) })
	for tick := time.Tick(r.Tick); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			r.node.Tick()
		case ready := <-r.node.Ready():
			if ctx.Err() != nil { // a crashed replica must not reach its disk
				return nil
			}
			if err := r.handle(ready); err != nil {
				return err
			}
		}
	}
}

// request writes a value, or reads if it is 0.
func (r *replica) request(ctx context.Context, v int) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	key, done := strconv.Itoa(v), make(chan int, 1)
	if v == 0 {
		key = fmt.Sprint(r.host.Name, "/", r.host.Life, "/", r.reads.Add(1))
	}
	r.waiting.Store(key, done)
	if v != 0 {
		r.node.Propose(ctx, []byte(key))
	}
	for ctx.Err() == nil {
		if v == 0 {
			r.node.ReadIndex(ctx, []byte(key))
		}
		select {
		case v := <-done:
			return v, nil
		case <-time.After(r.Retry):
		}
	}
	return 0, ctx.Err()
}

func (r *replica) handle(ready raft.Ready) error {
	err := r.disk.Append(ready.Entries)
	if !raft.IsEmptyHardState(ready.HardState) {
		err = errors.Join(err, r.disk.SetHardState(ready.HardState))
	}
	if err != nil {
		return err
	}
	for _, m := range ready.Messages {
		select {
		case r.peers[number(m.To)-1] <- m:
		default:
		}
	}
	for _, e := range ready.CommittedEntries {
		r.applied = number(e.Index)
		if len(e.Data) > 0 {
			r.value, _ = strconv.Atoi(string(e.Data))
			r.respond(e.Data)
		}
	}
	r.pending = append(r.pending, ready.ReadStates...)
	for len(r.pending) > 0 && r.pending[0].Index <= r.applied {
		r.respond(r.pending[0].RequestCtx)
		r.pending = r.pending[1:]
	}
	r.node.Advance()
	return nil
}

func (r *replica) respond(key []byte) {
	if done, ok := r.waiting.LoadAndDelete(string(key)); ok {
		done.(chan int) <- r.value
	}
}

func (r *replica) send(ctx context.Context, to string, messages chan any) {
	var c net.Conn
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-messages:
			if c == nil {
				c, _ = r.host.DialContext(ctx, "tcp", to)
			}
			if c != nil && json.NewEncoder(c).Encode(m) != nil {
				c.Close()
				c = nil
			}
		}
	}
}

// decodeInto, with and number hide that v3.7.0 turned values into pointers.
func decodeInto[T any](d *json.Decoder, f func(T) error) error {
	var x T
	if err := d.Decode(&x); err != nil {
		return err
	}
	return f(x)
}

func with[T any](ctx context.Context, f func(context.Context, T) error) func(T) error {
	return func(x T) error { return f(ctx, x) }
}

func number(v any) uint64 {
	if p, ok := v.(*uint64); ok {
		return *p
	}
	return v.(uint64)
}
