//go:build unix

package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/driver"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
	"paxoscommit/node/internal/process"

	"github.com/stretchr/testify/require"
)

// scriptedCluster runs server 2 in virtual time, among peers and clients that the test controls.
// Its network and its disk take no time, so every delay is one that the server has chosen.
type scriptedCluster struct {
	t      *testing.T
	config Config
	disk   *memoryDisk
	peers  map[int]*scriptedPeer // by server number
	socket *pipeListener
	cancel func()
	exited chan error

	mu  sync.Mutex // for log, and the fields of peers and callers
	log strings.Builder
}

// oldRange is an ID range that the scripted peers have registered before the test begins.
const oldRange = 9

// runScripted runs a test with a cluster of the given size, in which server 2 has not started.
func runScripted(t *testing.T, servers int, test func(t *testing.T, c *scriptedCluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := &scriptedCluster{t: t, disk: &memoryDisk{}, peers: map[int]*scriptedPeer{}}
		var drawn atomic.Int64
		c.config = Config{
			Cluster: "shop", ID: 2, Data: "data", Disk: c.disk, Dial: c.dialPeer,
			Log: slog.New(slog.NewTextHandler(writer(func(line []byte) (int, error) {
				c.mu.Lock()
				defer c.mu.Unlock()
				return c.log.Write(line)
			}), nil)),
			Random: func(n time.Duration) time.Duration {
				if n < 1<<membership.RangeBits-1 || n > 1<<membership.RangeBits+1 {
					return 0 // no timer jitter
				}
				return time.Duration(1000 + drawn.Add(1))
			},
		}
		for n := 1; n <= servers; n++ {
			c.config.Servers = append(c.config.Servers, fmt.Sprintf("127.0.0.%d:7", n))
			if n != c.config.ID {
				c.peers[n] = &scriptedPeer{
					c: c, number: n, storeID: fmt.Sprint("STORE", n), ranges: []uint32{oldRange},
				}
			}
		}
		defer func() {
			if c.exited != nil {
				require.NoError(t, c.stop())
			}
			if t.Failed() {
				t.Log(c.output())
			}
		}()
		test(t, c)
	})
}

// elapse advances the clock, and waits until everything that is due has happened.
func elapse(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c *scriptedCluster) start() {
	ctx, cancel := context.WithCancel(c.t.Context())
	config, exited := c.config, make(chan error, 1)
	c.socket, c.cancel, c.exited = newPipeListener(), cancel, exited
	config.Listener = c.socket
	go func() { exited <- Run(ctx, config) }()
	synctest.Wait()
}

// stop shuts the server down, unless it has exited, and returns the result of Run.
func (c *scriptedCluster) stop() error {
	exited := c.exited
	c.exited = nil
	c.cancel()
	return <-exited
}

func (c *scriptedCluster) restart() {
	require.NoError(c.t, c.stop())
	c.start()
}

func (c *scriptedCluster) hasExited() bool { return len(c.exited) > 0 }

func (c *scriptedCluster) output() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.log.String()
}

// hello returns the handshake of a client.
func (c *scriptedCluster) hello(idRange uint32, databases ...uint8) link.Hello {
	return link.Hello{
		Version: link.Version, Oldest: link.Oldest, Cluster: "shop", Servers: len(c.config.Servers),
		IDRange: idRange, Reaches: core.SetOf(databases...),
	}
}

func (c *scriptedCluster) dialer() *link.Dialer {
	return &link.Dialer{Address: c.config.Servers[1], Net: c.socket.dial}
}

// request sends one request to the server, and waits for its effects.
func (c *scriptedCluster) request(h link.Hello) (*link.Hello, error) {
	defer synctest.Wait()
	return c.dialer().Exchange(c.t.Context(), &h)
}

func (c *scriptedCluster) mustRequest(h link.Hello) *link.Hello {
	c.t.Helper()
	response, err := c.request(h)
	require.NoError(c.t, err)
	return response
}

func (c *scriptedCluster) ask(question string) *link.Status {
	c.t.Helper()
	h := c.hello(0)
	h.Asks = question
	return c.mustRequest(h).Status
}

func (c *scriptedCluster) status() *link.Status { return c.ask(link.AskStatus) }

// ranges returns the ID ranges that the server has recorded, from the one-based index first on.
func (c *scriptedCluster) ranges(first int) []uint32 {
	h := c.peers[1].hello()
	h.From = first
	return c.mustRequest(h).IDRanges
}

// scriptedPeer accepts every handshake, unless respond rejects it. It sends no protocol messages.
type scriptedPeer struct {
	c      *scriptedCluster
	number int

	storeID  string
	isDown   bool
	ranges   []uint32       // served two to a page
	finished []core.Message // its acceptor's reports, in the order in which they finished
	respond  func(request, response *link.Hello) error

	onMessage func(core.Message) // may be nil

	conns    []net.Conn
	requests []timedRequest
	received []core.Message
}

type timedRequest struct {
	link.Hello
	at time.Time
}

var errScripted = errors.New("scripted failure")

// rejectKind is a value for scriptedPeer.respond.
func rejectKind(kind link.Kind) func(request, _ *link.Hello) error {
	return func(request, _ *link.Hello) error {
		if request.Kind() == kind {
			return errScripted
		}
		return nil
	}
}

func (c *scriptedCluster) dialPeer(_ context.Context, _, address string) (net.Conn, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[slices.Index(c.config.Servers, address)+1]
	if p == nil || p.isDown {
		return nil, errors.New("connection refused")
	}
	near, far := net.Pipe()
	p.conns = append(p.conns, far)
	go p.serve(far)
	return near, nil
}

func (p *scriptedPeer) serve(conn net.Conn) {
	l, err := link.Accept(conn)
	if err != nil {
		return
	}
	var response link.Hello
	l.KeepAlive(func() { response, err = p.handle(&l.Hello) })
	if err != nil {
		l.Refuse(response, err)
	} else if l.Greet(&response) == nil {
		_ = l.Messages(func(list []core.Message) { // until the connection closes
			p.change(func() {
				p.received = append(p.received, list...)
				for i := 0; i < len(list) && p.onMessage != nil; i++ {
					p.onMessage(list[i])
				}
			})
		})
	}
}

func (p *scriptedPeer) handle(request *link.Hello) (link.Hello, error) {
	response := p.hello()
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	p.requests = append(p.requests, timedRequest{*request, time.Now()})
	response.NewRanges = request.NewRanges
	if request.From > 0 {
		page := p.ranges[min(request.From-1, len(p.ranges)):]
		response.IDRanges = page[:min(membership.RangePageSize, len(page))]
	}
	if request.Ended != nil {
		response.Ended = p.catchUpPage(request.Ended)
	}
	if p.respond == nil {
		return response, nil
	}
	err := p.respond(request, &response)
	return response, err
}

func (p *scriptedPeer) catchUpPage(query *link.Ended) *link.Ended {
	var page link.Ended
	if len(query.List) == 0 {
		for _, m := range p.finished[query.After:] {
			page.List = append(page.List, m.Tx.Word())
		}
		page.Last = uint32(len(p.finished))
	}
	for _, word := range query.List {
		m := core.Message{Type: core.MsgForgotten, Tx: link.TxOf(word)}
		if i := slices.IndexFunc(p.finished, func(f core.Message) bool { return f.Tx == m.Tx }); i >= 0 {
			m = p.finished[i]
		}
		page.Said = driver.AppendMessage(page.Said, &m)
	}
	return &page
}

// change gives do exclusive access to the peer's fields.
func (p *scriptedPeer) change(do func()) {
	p.c.mu.Lock()
	defer p.c.mu.Unlock()
	do()
}

func (p *scriptedPeer) script(respond func(request, response *link.Hello) error) {
	p.change(func() { p.respond = respond })
}

func (p *scriptedPeer) hello() link.Hello {
	h := p.c.hello(0)
	p.change(func() { h.Server, h.StoreID = uint8(p.number), p.storeID })
	return h
}

// setDown breaks the server's connections to the peer, and determines whether it can reconnect.
func (p *scriptedPeer) setDown(isDown bool) {
	p.change(func() {
		for _, conn := range p.conns {
			conn.Close()
		}
		p.conns, p.isDown = nil, isDown
	})
	elapse(100 * time.Millisecond)
}

// takeRequests returns the requests of one kind, and discards all that have arrived.
func (p *scriptedPeer) takeRequests(kind link.Kind) (list []timedRequest) {
	p.change(func() { list, p.requests = p.requests, nil })
	return slices.DeleteFunc(list, func(r timedRequest) bool { return r.Kind() != kind })
}

// take returns the types of the messages that have arrived since the last call.
func (p *scriptedPeer) take() (types []core.MsgType) {
	p.change(func() { types, p.received = typesOf(p.received), nil })
	return types
}

func typesOf(list []core.Message) (types []core.MsgType) {
	for _, m := range list {
		types = append(types, m.Type)
	}
	return types
}

// replacement returns a step of the replacement of a peer by a directory with this store ID.
func (p *scriptedPeer) replacement(step, storeID string) link.Hello {
	h := p.hello()
	h.Replaces, h.StoreID = step, storeID
	return h
}

// replace replaces the peer, and waits for the quiet period if the server requires that.
func (p *scriptedPeer) replace() {
	p.setDown(true)
	h := p.replacement(link.Replaces, p.hello().StoreID+"+")
	if _, err := p.c.request(h); err != nil {
		require.ErrorContains(p.c.t, err, "waiting for the quiet period")
		elapse(link.DefaultQuietPeriod)
		p.c.mustRequest(h)
	}
	p.change(func() { p.storeID = h.StoreID })
	p.setDown(false)
}

// caller is a connection to the server, of a client or a peer. It reconnects until it is closed.
type caller struct {
	c        *scriptedCluster
	peer     link.Peer
	cancel   func()
	received []core.Message
}

func (c *scriptedCluster) connect(h link.Hello) *caller {
	ctx, cancel := context.WithCancel(c.t.Context())
	k, d := &caller{c: c, cancel: cancel}, c.dialer()
	d.Greet = func() link.Hello { return h }
	d.Take = func(list []core.Message) {
		c.mu.Lock()
		defer c.mu.Unlock()
		k.received = append(k.received, list...)
	}
	go k.peer.Dial(ctx, d)
	synctest.Wait()
	require.True(c.t, k.peer.Up(), "%v", k.peer.Err())
	return k
}

func (k *caller) close() {
	k.cancel()
	synctest.Wait()
}

// send sends messages, and waits for their immediate effects.
func (k *caller) send(list ...core.Message) {
	for i := range list {
		k.peer.Put(&list[i], false)
	}
	synctest.Wait()
}

// take returns the types of the messages that have arrived since the last call.
func (k *caller) take() (types []core.MsgType) {
	k.c.mu.Lock()
	defer k.c.mu.Unlock()
	types, k.received = typesOf(k.received), nil
	return types
}

func txIn(idRange, seq uint32) core.TxID { return link.TxOf(uint64(idRange)<<32 | uint64(seq)) }

func leaderRole(id uint8) core.Role   { return core.Role{Kind: core.Leader, ID: id} }
func acceptorRole(id uint8) core.Role { return core.Role{Kind: core.Acceptor, ID: id} }

// message returns a message about a transaction whose only participant is database 1.
func message(t core.MsgType, from, to core.Role, tx core.TxID) core.Message {
	return core.Message{Type: t, From: from, To: to, Tx: tx, Members: core.SetOf(1)}
}

func voteMsg(tx core.TxID) core.Message {
	m := message(core.MsgPhase2a, rm, acceptorRole(2), tx)
	m.Votes = core.VoteOf(1, core.Prepared)
	return m
}

func doneMsg(tx core.TxID, outcome core.Value) core.Message {
	m := message(core.MsgDone, rm, leaderRole(2), tx)
	m.Val = outcome
	return m
}

func queryMsg(tx core.TxID) core.Message {
	return message(core.MsgQuery, core.Role{Kind: core.Client, ID: 1}, leaderRole(2), tx)
}

func forgetMsg(tx core.TxID) core.Message {
	return message(core.MsgForget, leaderRole(1), acceptorRole(2), tx)
}

// finishElsewhere commits transactions through leader 1, so the server does not learn the outcome.
func (c *scriptedCluster) finishElsewhere(list ...core.TxID) {
	client, peer := c.connect(c.hello(oldRange, 1)), c.connect(c.peers[1].hello())
	for _, tx := range list {
		client.send(voteMsg(tx))
		peer.send(forgetMsg(tx))
	}
	client.close()
	peer.close()
}

// pipeListener is a net.Listener in memory. Its first calls of Accept fail, if failures is set.
type pipeListener struct {
	conns    chan net.Conn
	closed   chan struct{}
	once     sync.Once
	failures atomic.Int32
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	if l.failures.Add(-1) >= 0 {
		return nil, errScripted
	}
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (*pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case l.conns <- far:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// memoryDisk is a Disk on which an entry is durable at once.
type memoryDisk struct {
	logs     sync.Map // *memoryLog by directory
	isBroken atomic.Bool
	delay    atomic.Int64 // the duration of an append
	hung     sync.Map     // by directory, a channel for which its operations wait
}

type memoryLog struct {
	process.MemoryLog
	disk   *memoryDisk
	dir    string
	frames atomic.Uint64
}

// hang blocks the operations on the log in dir until resume is called.
func (d *memoryDisk) hang(dir string) (resume func()) {
	resumed := make(chan struct{})
	d.hung.Store(dir, resumed)
	return sync.OnceFunc(func() { close(resumed) })
}

func (d *memoryDisk) await(dir string) {
	if resumed, ok := d.hung.Load(dir); ok {
		<-resumed.(chan struct{})
	}
}

func (d *memoryDisk) Has(dir string) bool {
	_, ok := d.logs.Load(dir)
	return ok
}

func (d *memoryDisk) Open(dir, _ string, each func([]byte) error) (Log, error) {
	d.await(dir)
	stored, _ := d.logs.LoadOrStore(dir, &memoryLog{disk: d, dir: dir})
	l := stored.(*memoryLog)
	_, err := l.Open(each)
	return l, err
}

func (l *memoryLog) Append(entry []byte) {
	time.Sleep(time.Duration(l.disk.delay.Load()))
	l.frames.Add(1)
	l.MemoryLog.Append(entry)
}

func (l *memoryLog) Sync() (uint64, error) {
	l.disk.await(l.dir)
	if l.disk.isBroken.Load() {
		return 0, errScripted
	}
	return l.MemoryLog.Sync()
}

func (l *memoryLog) Frames() uint64 { return l.frames.Load() }
