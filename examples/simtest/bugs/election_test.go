package bugs

import (
	"context"
	"fmt"
	"io"
	"math/rand" // the seed determines it, unlike math/rand/v2
	"slices"
	"strings"
	"sync"
	"time"

	"paxoscommit/simtest"
)

// voter is Raft's leader election, without a log.
type voter struct {
	host  *simtest.Host
	fixed bool
	log   *simtest.Log
	won   func(term int)

	mu       sync.Mutex
	term     int
	votedFor string // "-" if it has not voted in this term
	isLeader bool
	deadline time.Time // of the election timeout
}

// voteNotPersisted logs the term, but not the vote. After a quick restart a node can vote twice in
// one term, which then has two leaders.
func voteNotPersisted(w *simtest.World, fixed bool) {
	var leaders sync.Map
	for _, name := range replicas {
		w.Process(name, func(ctx context.Context, h *simtest.Host) error {
			v := &voter{host: h, fixed: fixed, log: h.Log("votes"), votedFor: "-", won: func(term int) {
				if first, _ := leaders.LoadOrStore(term, name); first != name {
					w.Errorf("election safety violation: %s and %s lead term %d", first, name, term)
				}
			}}
			text, _ := io.ReadAll(v.log)
			for pair := range slices.Chunk(strings.Fields(string(text)), 2) {
				v.term, v.votedFor = atoi(pair[0]), pair[1]
			}
			v.resetTimeout()
			go func() {
				for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
					v.tick()
				}
			}()
			return serve(ctx, h, v.respond)
		})
	}
}

func (v *voter) resetTimeout() {
	v.deadline = time.Now().Add(time.Duration(150+rand.Intn(150)) * time.Millisecond)
}

func (v *voter) persist(term int, votedFor string) {
	v.term, v.votedFor, v.isLeader = term, votedFor, false
	if !v.fixed {
		votedFor = "-"
	}
	fmt.Fprintln(v.log, term, votedFor)
	v.log.Sync() // it fails only after a crash, when no message leaves
}

func (v *voter) tick() {
	v.mu.Lock()
	defer v.mu.Unlock()
	request := "heartbeat"
	if !v.isLeader {
		if time.Now().Before(v.deadline) {
			return
		}
		request = "vote"
		v.persist(v.term+1, v.host.Name)
		v.resetTimeout()
	}
	for _, to := range replicas {
		if to != v.host.Name {
			go v.send(to, request, v.term)
		}
	}
}

// send gets 0 for a vote, and otherwise the term of the peer.
func (v *voter) send(to, request string, term int) {
	response, err := call(v.host, to, 500*time.Millisecond, request, term, v.host.Name)
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case err != nil:
	case response > v.term:
		v.persist(response, "-")
		v.resetTimeout()
	case response == 0 && term == v.term: // with its own vote, a majority of three
		v.isLeader = true
		v.won(term)
	}
}

func (v *voter) respond(words []string) string {
	v.mu.Lock()
	defer v.mu.Unlock()
	term, from := atoi(words[1]), words[2]
	if term > v.term {
		v.persist(term, "-")
	}
	switch {
	case term < v.term:
	case words[0] == "heartbeat":
		v.resetTimeout()
	case v.votedFor == "-" || v.votedFor == from:
		v.persist(term, from)
		v.resetTimeout()
		return "0"
	}
	return fmt.Sprint(v.term)
}
