package main

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"paxoscommit/core"
)

var (
	server1, server2, server3 = peer{serverKind, 1}, peer{serverKind, 2}, peer{serverKind, 3}
	shard1, shard2            = peer{shardKind, 1}, peer{shardKind, 2}
	client1, client2          = peer{clientKind, 1}, peer{clientKind, 2}

	testNodes   = []peer{server1, server2, server3, shard1, shard2}
	testClients = []peer{client1, client2}
)

// fixture is a cluster in virtual time, in which a test decides the fate of each message and sync.
// It serves the rules whose violation TestSimulation finds rarely or never.
type fixture struct {
	*testing.T
	dir     string
	inboxes map[peer]chan message
	kills   map[peer]func() error

	// Set these before a node starts.
	lose   func(message) bool
	onSync func(name string) error
}

func withFixture(t *testing.T, test func(f *fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{
			T: t, dir: t.TempDir(), inboxes: map[peer]chan message{}, kills: map[peer]func() error{},
			lose: func(message) bool { return false }, onSync: func(string) error { return nil },
		}
		t.Cleanup(synctest.Wait)
		for _, p := range slices.Concat(testNodes, testClients) {
			f.inboxes[p] = make(chan message, queueLength)
		}
		for _, p := range testNodes {
			require.NoError(t, newWAL(p, f.disk()).create())
		}
		test(f)
	})
}

// start runs nodes, which miss what was sent to them before.
func (f *fixture) start(nodes ...peer) {
	for _, p := range nodes {
		f.received(p)
		ctx, cancel := context.WithCancel(f.Context())
		result := make(chan error, 1)
		go func() { result <- serve(ctx, p, f.disk(), f.network(p)) }()
		f.kills[p] = sync.OnceValue(func() error { cancel(); return <-result })
	}
	synctest.Wait()
}

// kill stops a node, and returns its error.
func (f *fixture) kill(p peer) error {
	synctest.Wait()
	return f.kills[p]()
}

// restart restarts nodes twice, so that the second start reads what a compaction has written.
func (f *fixture) restart(nodes ...peer) {
	for _, p := range slices.Concat(nodes, nodes) {
		require.NoError(f, f.kill(p))
		f.start(p)
	}
}

func (f *fixture) client() *client { return newClient(client1, f.network(client1)) }

// transact also waits until every shard that can has applied the outcome.
func (f *fixture) transact(c *client, changes amounts) (amounts, error) {
	ctx, cancel := context.WithTimeout(f.Context(), transactTimeout)
	defer cancel()
	defer synctest.Wait()
	return c.transact(ctx, changes)
}

func (f *fixture) commit(c *client, changes amounts) amounts {
	f.Helper()
	balances, err := f.transact(c, changes)
	require.NoError(f, err)
	return balances
}

// received empties the inbox of a peer that is not running.
func (f *fixture) received(p peer) (messages []message) {
	synctest.Wait()
	for range len(f.inboxes[p]) {
		messages = append(messages, <-f.inboxes[p])
	}
	return messages
}

// ask delivers a message, and returns what another peer receives at once.
func (f *fixture) ask(m message, listener peer) []message {
	f.received(listener)
	f.inboxes[m.recipient()] <- m
	return f.received(listener)
}

func (f *fixture) network(self peer) network {
	addresses := map[peer]string{}
	for p := range f.inboxes {
		addresses[p] = p.String()
	}
	return network{f.send, f.inboxes[self], addresses}
}

func (f *fixture) send(m message) {
	if f.lose(m) {
		return
	}
	select {
	case f.inboxes[m.recipient()] <- m:
	default: // the peer is not running
	}
}

func (f *fixture) disk() disk {
	d := realDisk(f.dir)
	return disk{rename: d.rename, open: func(name string, flag int) (file, error) {
		opened, err := d.open(name, flag)
		return hookedFile{opened, func() error { return f.onSync(name) }}, err
	}}
}

type hookedFile struct {
	file
	sync func() error
}

func (h hookedFile) Sync() error { return h.sync() }

func staging(seq uint32) stageRequest {
	return stageRequest{Tx: core.TxID{Origin: 1, Seq: seq}, Shard: 1, Changes: amounts{100: 1}}
}

func request(seq uint32) paxos {
	return paxos{core.Message{
		Type: core.MsgRequest, From: clientRole, To: core.Role{Kind: core.RM, ID: 1},
		Tx: staging(seq).Tx, Members: core.SetOf(1),
	}}
}

func query(leader uint8, members core.Set) paxos {
	return paxos{core.Message{
		Type: core.MsgQuery, From: clientRole, To: core.Role{Kind: core.Leader, ID: leader},
		Tx: staging(1).Tx, Members: members, Val: core.Prepared,
	}}
}

func phase1a(ballot core.Ballot) paxos {
	return paxos{core.Message{
		Type: core.MsgPhase1a, Bal: ballot, Tx: staging(1).Tx, Members: core.SetOf(1),
		From: core.Role{Kind: core.Leader, ID: 2}, To: core.Role{Kind: core.Acceptor, ID: 1},
	}}
}

func claiming(server uint8, epoch uint16) epochRequest {
	return epochRequest{server, claim{Origin: 1, Epoch: epoch, Owner: "another"}}
}
