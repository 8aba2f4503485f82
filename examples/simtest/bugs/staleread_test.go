package bugs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"strings"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"paxoscommit/simtest"
)

// staleRead is a register on three nodes of etcd's raft. The leader serves reads from its memory,
// even after it has been deposed. The fixed version sends reads through the log.
func staleRead(w *simtest.World, fixed bool) {
	voters := []uint64{1, 2, 3}
	for i, name := range replicas {
		w.Process(name, func(ctx context.Context, h *simtest.Host) error {
			r := &replica{host: h, fixed: fixed, value: "0", waiting: map[string]chan string{}}
			return r.run(ctx, voters[i], voters)
		})
	}
	registerClients(w, replicas...)
}

type replica struct {
	host  *simtest.Host
	fixed bool
	node  raft.Node
	store *raft.MemoryStorage
	wal   *simtest.File

	mu       sync.Mutex
	term     uint64
	isLeader bool
	isReady  bool // it leads, and has applied an entry of its term
	value    string
	waiting  map[string]chan string // by command
}

type walRecord struct {
	State   *pb.HardState
	Entries []*pb.Entry
}

func (r *replica) keep(x walRecord) error {
	if !raft.IsEmptyHardState(x.State) {
		r.store.SetHardState(x.State)
	}
	return r.store.Append(x.Entries)
}

func (r *replica) recover(voters []uint64) error {
	r.store = raft.NewMemoryStorage()
	wal, lines, err := openLines(r.host.FS(), "wal")
	r.wal, err = wal, errors.Join(err, r.store.ApplySnapshot(&pb.Snapshot{
		Metadata: &pb.SnapshotMetadata{
			ConfState: &pb.ConfState{Voters: voters}, Index: new(uint64(1)), Term: new(uint64(1)),
		},
	}))
	for d := json.NewDecoder(bytes.NewReader(lines)); err == nil && d.More(); {
		var x walRecord
		if err = d.Decode(&x); err == nil {
			err = r.keep(x)
		}
	}
	return err
}

func (r *replica) run(ctx context.Context, id uint64, voters []uint64) error {
	if err := r.recover(voters); err != nil {
		return err
	}
	r.node = raft.RestartNode(&raft.Config{
		ID: id, ElectionTick: 10, HeartbeatTick: 1, Storage: r.store, MaxSizePerMsg: 1 << 20,
		MaxInflightMsgs: 256, Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	defer r.node.Stop()
	peers := map[uint64]chan *pb.Message{}
	for _, to := range voters {
		peers[to] = make(chan *pb.Message, 100)
		go r.send(ctx, to, peers[to])
	}
	go accept(ctx, r.host, ":90", func(c net.Conn) {
		for d := json.NewDecoder(c); ; {
			if m := (&pb.Message{}); d.Decode(m) != nil || r.node.Step(ctx, m) != nil {
				return
			}
		}
	})
	go serveConcurrently(ctx, r.host, func(words []string) string { return r.respond(ctx, words) })
	for tick := time.Tick(100 * time.Millisecond); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
			r.node.Tick()
		case ready := <-r.node.Ready():
			if err := r.persist(walRecord{ready.HardState, ready.Entries}); err != nil {
				return err
			}
			for _, m := range ready.Messages {
				select {
				case peers[m.GetTo()] <- m:
				default:
				}
			}
			r.apply(ready)
			r.node.Advance()
		}
	}
}

func (r *replica) persist(x walRecord) error {
	if raft.IsEmptyHardState(x.State) && len(x.Entries) == 0 {
		return nil
	}
	return errors.Join(json.NewEncoder(r.wal).Encode(x), r.wal.Sync(), r.keep(x))
}

// send only writes. It reconnects when a write fails.
func (r *replica) send(ctx context.Context, to uint64, messages chan *pb.Message) {
	var c net.Conn
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-messages:
			if c == nil {
				c, _ = r.host.DialContext(ctx, "tcp", fmt.Sprintf("n%d:90", to))
			}
			if c != nil && json.NewEncoder(c).Encode(m) != nil {
				c.Close()
				c = nil
			}
		}
	}
}

func (r *replica) apply(ready raft.Ready) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !raft.IsEmptyHardState(ready.HardState) {
		r.term = ready.GetTerm()
	}
	if ready.SoftState != nil {
		r.isLeader = ready.RaftState == raft.StateLeader
		r.isReady = r.isReady && r.isLeader
	}
	for _, e := range ready.CommittedEntries {
		r.isReady = r.isLeader && e.GetTerm() == r.term
		command := string(e.Data)
		if value, ok := strings.CutPrefix(command, "write "); ok {
			r.value = value
		}
		if done := r.waiting[command]; done != nil {
			done <- r.value
			delete(r.waiting, command)
		}
	}
}

func (r *replica) respond(ctx context.Context, words []string) string {
	command, done := strings.Join(words, " "), make(chan string, 1)
	r.mu.Lock()
	isReady, value := r.isReady, r.value
	r.waiting[command] = done
	r.mu.Unlock()
	switch {
	case !isReady:
		return "refused"
	case words[0] == "read" && !r.fixed:
		return value
	case r.node.Propose(ctx, []byte(command)) != nil:
		return ""
	}
	select {
	case value = <-done:
		return value
	case <-time.After(time.Second):
		return ""
	}
}
