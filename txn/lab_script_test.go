package txn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/internal/simtime"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

// scriptLab runs a real client against three databases and some servers that only record requests
// and do what the test tells them. Time is virtual, requests take none, and every random number is
// half of its range. So a test can assert exactly what the client sends, and when.
type scriptLab struct {
	t       *testing.T
	dbs     []*scriptDB
	servers []*scriptServer
	log     logs
	client  *Client // the latest one

	mu     sync.Mutex // also guards the databases and the servers
	begun  time.Time
	events map[scriptEvent][]time.Duration
	ranges uint32 // ID ranges that the servers have allocated
}

// The periods of a client in a scriptLab, with the default Config.
const (
	scriptRetry = 250 * time.Millisecond
	scriptScan  = 675 * time.Millisecond
)

var errScript = errors.New("injected failure")

// scriptEvent is a request, and the database or server that received it.
type scriptEvent struct {
	receiver any
	request  any // a string or a core.MsgType
}

// runScriptLab runs a test in Paxos Commit mode, or in last-resource mode if there are no servers.
func runScriptLab(t *testing.T, servers int, test func(t *testing.T, l *scriptLab)) {
	t.Helper()
	require.NoError(t, simtime.Run(t, func(t *testing.T) {
		l := &scriptLab{t: t}
		l.reset()
		for n := range 3 {
			l.dbs = append(l.dbs, &scriptDB{
				lab: l, number: n + 1, conns: 1, hooks: map[string]scriptHook{},
				orphans: map[string]rm.PreparedBranch{}, decisions: map[core.TxID]core.Value{},
			})
		}
		var storeIDs []string
		for n := range servers {
			storeIDs = append(storeIDs, fmt.Sprint("store", n+1))
			l.servers = append(l.servers, &scriptServer{
				lab: l, number: uint8(n + 1), address: fmt.Sprintf("127.0.0.%d:7", n+1),
				links: map[uint32]*link.Link{},
			})
		}
		for _, db := range l.dbs { // so that Open does not wait for a majority
			db.catalog.Add(catalog.Registration{Number: db.number, Servers: strings.Join(storeIDs, " ")})
		}
		defer l.abandon()
		test(t, l)
	}))
}

// runScriptCases runs a test for each case, in a lab of its own.
func runScriptCases[C any](
	t *testing.T, servers int, cases map[string]C, test func(t *testing.T, l *scriptLab, c C),
) {
	t.Helper()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			runScriptLab(t, servers, func(t *testing.T, l *scriptLab) { test(t, l, c) })
		})
	}
}

func (l *scriptLab) db(number int) *scriptDB         { return l.dbs[number-1] }
func (l *scriptLab) server(number int) *scriptServer { return l.servers[number-1] }

// tryOpen gives Open 30 seconds.
func (l *scriptLab) tryOpen(change ...func(*Config)) (err error) {
	config := Config{
		Cluster: "stub", Databases: []Database{l.db(1), l.db(2), l.db(3)}, dial: l.dial,
		random: func(n time.Duration) time.Duration { return n / 2 },
	}
	l.log.use(&config)
	for _, s := range l.servers {
		config.Servers = append(config.Servers, s.address)
	}
	for _, f := range change {
		f(&config)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	l.client, err = Open(ctx, config)
	return err
}

// open opens a client, and forgets the requests of Open.
func (l *scriptLab) open(change ...func(*Config)) *Client {
	l.t.Helper()
	require.NoError(l.t, l.tryOpen(change...))
	synctest.Wait()
	l.reset()
	return l.client
}

// abandon closes the client without waiting for its transactions.
func (l *scriptLab) abandon() {
	if l.client != nil {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_ = l.client.Close(ctx) // its error is that of ctx
		synctest.Wait()
	}
}

func (l *scriptLab) locked(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// reset forgets the requests so far, and restarts the clock of times and elapsed.
func (l *scriptLab) reset() {
	l.locked(func() { l.begun, l.events = time.Now(), map[scriptEvent][]time.Duration{} })
}

func (l *scriptLab) elapsed() (d time.Duration) {
	l.locked(func() { d = time.Since(l.begun) })
	return d
}

func (l *scriptLab) record(receiver, request any) {
	e := scriptEvent{receiver, request}
	l.locked(func() { l.events[e] = append(l.events[e], time.Since(l.begun)) })
}

// times returns when a database or a server has received a request.
func (l *scriptLab) times(receiver, request any) (all []time.Duration) {
	l.locked(func() { all = slices.Clone(l.events[scriptEvent{receiver, request}]) })
	return all
}

func millis(all ...time.Duration) []time.Duration {
	for i := range all {
		all[i] *= time.Millisecond
	}
	return all
}

// sleep also waits for everything that is due at its end.
func (l *scriptLab) sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// scriptCall is a call in the background.
type scriptCall struct {
	done chan struct{}
	err  error
}

var errStillWaiting = errors.New("the call has not returned")

func (l *scriptLab) start(f func(context.Context) error) *scriptCall {
	c := &scriptCall{done: make(chan struct{})}
	go func() {
		defer close(c.done)
		c.err = f(context.Background())
	}()
	synctest.Wait()
	return c
}

func (c *scriptCall) result() error {
	synctest.Wait()
	select {
	case <-c.done:
		return c.err
	default:
		return errStillWaiting
	}
}

// scriptTx names a transaction.
type scriptTx struct {
	id           core.TxID
	participants core.Set
}

func (x scriptTx) String() string { return link.ID(x.id, x.participants) }

// foreignTx returns another client's transaction in databases 1 and 2.
func foreignTx(idRange, seq int) scriptTx {
	return scriptTx{link.TxOf(uint64(100+idRange)<<32 | uint64(seq)), core.SetOf(1, 2)}
}

// foreignLastResourceTx is foreignTx in last-resource mode.
func foreignLastResourceTx(seq int) scriptTx {
	return scriptTx{link.TxOf(xid.LastResourceBit | uint64(seq)), core.SetOf(1, 2)}
}

func (l *scriptLab) begin(numbers ...int) *Tx {
	l.t.Helper()
	var databases []Database
	for _, n := range numbers {
		databases = append(databases, l.db(n))
	}
	tx, err := l.client.Begin(context.Background(), databases...)
	require.NoError(l.t, err)
	return tx
}

// commit starts the two-phase commit of a new transaction.
func (l *scriptLab) commit(numbers ...int) (scriptTx, *scriptCall) {
	l.t.Helper()
	tx := l.begin(numbers...)
	tx.ID()
	return scriptTx{tx.id, tx.participants}, l.start(tx.Commit)
}

// scriptHook runs at the start of a request, which fails if the hook does.
type scriptHook func(context.Context) error

// takes is a request that takes a while, whatever its context says.
func takes(d time.Duration, err error) scriptHook {
	return func(context.Context) error {
		time.Sleep(d)
		return err
	}
}

// hangs is a request without a response.
func hangs(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// scriptDB is a database of a scriptLab. It lists only the branches that the test has planted.
type scriptDB struct {
	rm.DecisionLog // nil: the methods for operators

	lab       *scriptLab
	number    int
	conns     int // for recovery
	hooks     map[string]scriptHook
	catalog   catalog.Catalog
	orphans   map[string]rm.PreparedBranch
	decisions map[core.TxID]core.Value
}

// on sets the hook of a request, or of all others if that is "". A nil hook removes it.
func (d *scriptDB) on(request string, hook scriptHook) {
	d.lab.locked(func() { d.hooks[request] = hook })
}

// serve records a request, and runs its effect unless the hook fails.
func (d *scriptDB) serve(ctx context.Context, request string, effect ...func()) error {
	d.lab.record(d, request)
	var hook scriptHook
	d.lab.locked(func() {
		if hook = d.hooks[request]; hook == nil {
			hook = d.hooks[""]
		}
	})
	if hook != nil {
		if err := hook(ctx); err != nil {
			return err
		}
	}
	for _, f := range effect {
		d.lab.locked(f)
	}
	return nil
}

// xidOf returns the XID of a transaction's branch in this database.
func (d *scriptDB) xidOf(x scriptTx) string {
	return xid.Namespace{Cluster: "stub"}.Format(x.id, x.participants, uint8(d.number))
}

// plant adds orphaned branches.
func (d *scriptDB) plant(age time.Duration, xids ...string) {
	d.lab.locked(func() {
		for _, text := range xids {
			d.orphans[text] = rm.PreparedBranch{XID: text, PreparedFor: age}
		}
	})
}

func (d *scriptDB) prepared() (xids []string) {
	d.lab.locked(func() { xids = slices.Sorted(maps.Keys(d.orphans)) })
	return xids
}

func (d *scriptDB) manager() rm.Manager { return d }
func (d *scriptDB) Number() int         { return d.number }
func (d *scriptDB) RecoveryConns() int  { return d.conns }
func (d *scriptDB) Close()              {}

func (d *scriptDB) Check(ctx context.Context, _ *slog.Logger, _ rm.Role) (string, error) {
	return fmt.Sprint("db", d.number), d.serve(ctx, "Check")
}

func (d *scriptDB) CheckRecovery(ctx context.Context, _ bool) error {
	return d.serve(ctx, "CheckRecovery")
}

func (d *scriptDB) Register(
	ctx context.Context, _ string, change func(*catalog.Catalog) error,
) error {
	var c catalog.Catalog
	err := d.serve(ctx, "Register", func() { c = d.catalog })
	if err == nil {
		err = change(&c)
	}
	if err == nil && c.Dirty {
		d.lab.locked(func() {
			d.catalog.Name, d.catalog.DatabaseID = c.Name, c.DatabaseID
			if c.Own.Number > 0 {
				d.catalog.Registrations = []catalog.Registration{c.Own}
			}
		})
	}
	return err
}

// Recover is the request "Recover AGE". It lists the branches even if it fails.
func (d *scriptDB) Recover(
	ctx context.Context, age time.Duration, prefixes ...string,
) ([]string, error) {
	err := d.serve(ctx, fmt.Sprint("Recover ", age))
	return slices.DeleteFunc(d.prepared(), func(text string) bool {
		return !rm.HasAnyPrefix(text, prefixes)
	}), err
}

func (d *scriptDB) ListPrepared(ctx context.Context) (all []rm.PreparedBranch, err error) {
	err = d.serve(ctx, "ListPrepared", func() {
		for _, text := range slices.Sorted(maps.Keys(d.orphans)) {
			all = append(all, d.orphans[text])
		}
	})
	return all, err
}

func (d *scriptDB) Resolve(ctx context.Context, text string, commit bool) error {
	request := map[bool]string{true: "commit orphan", false: "roll back orphan"}[commit]
	return d.serve(ctx, request, func() { delete(d.orphans, text) })
}

func (d *scriptDB) Decision(
	ctx context.Context, tx core.TxID, abortIfAbsent bool,
) (v core.Value, err error) {
	err = d.serve(ctx, "Decision", func() {
		if abortIfAbsent && d.decisions[tx] == core.NoValue {
			d.decisions[tx] = core.Aborted
		}
		v = d.decisions[tx]
	})
	return v, err
}

func (d *scriptDB) AddRange(ctx context.Context, _ rm.Range) error {
	return d.serve(ctx, "AddRange")
}

func (d *scriptDB) HasRange(ctx context.Context, _ int64) (bool, error) {
	return true, d.serve(ctx, "HasRange")
}

// ExpiredRanges is the request "ExpiredRanges AGE".
func (d *scriptDB) ExpiredRanges(
	ctx context.Context, _ string, age time.Duration, _ int,
) ([]rm.Range, error) {
	return nil, d.serve(ctx, fmt.Sprint("ExpiredRanges ", age))
}

func (d *scriptDB) Begin(context.Context, string) (rm.Branch, error) {
	return scriptBranch{db: d}, nil
}

type scriptBranch struct {
	rm.Branch // nil: one-phase commit
	db        *scriptDB
}

func (b scriptBranch) Seal(context.Context) error         { return nil }
func (b scriptBranch) Prepare(ctx context.Context) error  { return b.db.serve(ctx, "Prepare") }
func (b scriptBranch) Rollback(ctx context.Context) error { return b.db.serve(ctx, "Rollback") }
func (b scriptBranch) Release()                           { b.db.lab.record(b.db, "Release") }

func (b scriptBranch) Resolve(ctx context.Context, _ bool) error {
	return b.db.serve(ctx, "Resolve")
}

func (b scriptBranch) CommitWithDecision(ctx context.Context, tx core.TxID) error {
	return b.db.serve(ctx, "CommitWithDecision", func() { b.db.decisions[tx] = core.Committed })
}

// scriptServer is a server of a scriptLab. It answers handshakes, and no messages.
type scriptServer struct {
	lab     *scriptLab
	number  uint8
	address string

	dialErr    error
	respond    func(request, response *link.Hello) // may change the response, or delay it
	firstRange uint32                              // it abstains for earlier ones
	links      map[uint32]*link.Link               // by ID range
}

var errConnRefused = &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}

func (l *scriptLab) dial(_ context.Context, _, address string) (conn net.Conn, err error) {
	var s *scriptServer
	l.locked(func() {
		err = errConnRefused
		for _, other := range l.servers {
			if other.address == address {
				s, err = other, other.dialErr
			}
		}
	})
	if l.record(s, "dial"); err != nil {
		return nil, err
	}
	conn, accepted := net.Pipe()
	go s.serve(accepted)
	return conn, nil
}

func (s *scriptServer) serve(conn net.Conn) {
	defer conn.Close()
	l, err := link.Accept(conn)
	if err != nil {
		return
	}
	request := &l.Hello
	response := link.Hello{
		Version: link.Version, Oldest: link.Oldest, Cluster: "stub", Servers: len(s.lab.servers),
		Server: s.number, Folder: fmt.Sprint("store", s.number), Source: request.Source,
	}
	var respond func(request, response *link.Hello)
	s.lab.locked(func() {
		if response.Source == 0 {
			s.lab.ranges++
			response.Source = s.lab.ranges
		}
		response.Silent, respond = response.Source < s.firstRange, s.respond
	})
	if request.Asks != "" {
		s.lab.record(s, request.Asks)
	}
	if respond != nil {
		respond(request, &response)
	}
	if request.Reaches != 0 {
		s.lab.locked(func() { s.links[response.Source] = l })
		defer s.lab.locked(func() {
			maps.DeleteFunc(s.links, func(_ uint32, other *link.Link) bool { return other == l })
		})
	}
	if l.Greet(&response) == nil {
		_ = l.Messages(func(list []core.Message) { // until either side closes the connection
			for _, m := range list {
				s.lab.record(s, m.Type)
			}
		})
	}
}

// restart closes all connections. New ones fail with dialErr, unless that is nil.
func (s *scriptServer) restart(dialErr error) {
	s.lab.locked(func() {
		s.dialErr = dialErr
		for _, l := range s.links {
			l.Close()
		}
	})
	synctest.Wait()
}

// replace makes the server abstain for the ID ranges so far, and waits for the client to reconnect.
func (s *scriptServer) replace() {
	s.lab.locked(func() { s.firstRange = s.lab.ranges + 1 })
	s.restart(nil)
	s.lab.sleep(50 * time.Millisecond)
}

// sessions returns the ID ranges for which the client is connected.
func (s *scriptServer) sessions() (ranges []uint32) {
	s.lab.locked(func() { ranges = slices.Sorted(maps.Keys(s.links)) })
	return ranges
}

// send sends a message in the client's latest session, and waits until the client has handled it.
func (s *scriptServer) send(m core.Message) {
	latest := slices.Max(s.sessions())
	s.lab.locked(func() { s.links[latest].Put(&m, false) })
	synctest.Wait()
}

// tell sends a leader's message to all participants of a transaction.
func (s *scriptServer) tell(what core.MsgType, x scriptTx) {
	for set := x.participants; set != 0; set &= set - 1 {
		s.send(core.Message{
			Type: what, From: core.Role{Kind: core.Leader, ID: s.number},
			To: core.Role{Kind: core.RM, ID: set.First()}, Tx: x.id, Members: x.participants,
		})
	}
}

// answer responds to a query for an outcome.
func (s *scriptServer) answer(what core.MsgType, x scriptTx) {
	s.send(core.Message{
		Type: what, From: core.Role{Kind: core.Leader, ID: s.number},
		To: core.Role{Kind: core.Client, ID: 1}, Tx: x.id, Members: x.participants,
	})
}
