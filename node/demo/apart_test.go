package demo

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/internal/wire"

	"github.com/stretchr/testify/require"
)

// disk is the duration of a sync, in virtual time.
const disk = 100 * time.Millisecond

// network is several nodes, and the goroutines that carry lines between them.
type network struct {
	mu     sync.Mutex
	inputs map[string]chan string
	told   chan string
}

// Write routes a node's output. A line for a full queue is dropped, because the node must not wait
// for a reader that has exited.
func (w *network) Write(text []byte) (int, error) {
	for line := range bytes.Lines(text) {
		l, _, err := wire.Parse(line)
		if err != nil {
			return 0, err
		}
		w.mu.Lock()
		to := w.inputs[l.Dest]
		w.mu.Unlock()
		if to == nil {
			to = w.told
		}
		select {
		case to <- string(line):
		default:
		}
	}
	return len(text), nil
}

// startNode starts a node with the given init body.
func (w *network) startNode(
	ctx context.Context, t *testing.T, group *sync.WaitGroup, name, dir string, apart bool,
	init string,
) {
	r, input := io.Pipe()
	lines := make(chan string, 1000)
	w.mu.Lock()
	w.inputs[name] = lines
	w.mu.Unlock()
	group.Add(2)
	go func() {
		defer group.Done()
		defer input.Close()
		for {
			select {
			case line := <-lines:
				if _, err := io.WriteString(input, line); err != nil {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	go func() {
		defer group.Done()
		defer r.Close() // writing to a node that has exited is an error
		if err := Run(ctx, Options{
			Data: dir, Apart: apart, Find: find, In: r, Out: w, Err: io.Discard, Delay: disk,
			LogSize: 1, // compact each log as often as possible
		}); err != nil {
			t.Error(err)
		}
	}()
	lines <- fmt.Sprintf(`{"src":"c0","dest":%q,"body":{"type":"init","msg_id":1,%s}}`+"\n", name,
		init)
}

// Coordinator, participants and acceptors are separate nodes. Finally all are stopped while a
// participant is prepared and the coordinator has logged nothing. After a restart they must
// complete that transaction without a request.
func TestCourseNodesApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &network{inputs: map[string]chan string{}, told: make(chan string, 1000)}
		dir := t.TempDir()
		start := func() (stop func()) {
			ctx, cancel := context.WithCancel(t.Context())
			var group sync.WaitGroup
			for _, name := range []string{"coord", "p1", "p2", "a1", "a2", "a3"} {
				w.startNode(ctx, t, &group, name, filepath.Join(dir, name), true,
					`"participants":["p1","p2"],"acceptors":["a1","a2","a3"]`)
			}
			return func() {
				cancel()
				group.Wait()
				time.Sleep(disk) // a sync may be under way
			}
		}
		stop := start()
		ask := func(amount int) {
			w.inputs["coord"] <- fmt.Sprintf(`{"src":"c1","dest":"coord","body":{"type":`+
				`"paxos_commit_begin","msg_id":2,"operations":[{"transfer":%d,"from":"a","to":"b"}]}}`+"\n",
				amount)
		}
		await := func(want string) {
			t.Helper()
			for {
				select {
				case line := <-w.told:
					require.NotContains(t, line, "blocked")
					if strings.Contains(line, want) {
						return
					}
				case <-time.After(time.Minute):
					require.Fail(t, "no node said "+want)
				}
			}
		}
		ask(10)
		await(`"txn_id": "txn1", "outcome": "committed"`)
		ask(999_999)
		await(`"txn_id": "txn2", "outcome": "aborted"`)
		w.inputs["coord"] <- `{"src":"c1","dest":"coord","body":{"type":"paxos_commit_begin",` +
			`"msg_id":2,"participants":["p1"]}}` + "\n"
		await(`nodes run paxos-commit with the participants`)
		w.inputs["p1"] <- `{"src":"c1","dest":"p1","body":{"type":"core/commit","from":"ldr1",` +
			`"to":"rm2","tx":"c1.1","msg_id":3}}` + "\n"
		await(`no message from ldr1 at`)
		time.Sleep(time.Minute)
		ask(20)
		time.Sleep(disk + disk/2)
		stop()
		require.Equal(t, 1, inDoubt(t, filepath.Join(dir, "p1")))
		stop = start()
		time.Sleep(time.Minute)
		stop()
		require.Zero(t, inDoubt(t, filepath.Join(dir, "p1")))
	})
}
