package indoubt

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/txn/internal/catalog"
	"paxoscommit/txn/internal/rm"
	"paxoscommit/txn/internal/xid"

	"github.com/stretchr/testify/require"
)

var errDown = errors.New("injected failure")

// stubDB is a database with fixed contents. Its decision applies to every transaction.
type stubDB struct {
	rm.Manager
	rm.Inspector
	isDown        bool
	prepared      []rm.PreparedBranch
	registrations []catalog.Registration
	decision      core.Value
	hasRange      bool
}

func (d *stubDB) ListPrepared(context.Context) ([]rm.PreparedBranch, error) {
	if d.isDown {
		return nil, errDown
	}
	return d.prepared, nil
}

func (d *stubDB) PeekRegistrations(context.Context, string) ([]catalog.Registration, error) {
	return d.registrations, nil
}

func (d *stubDB) PeekDecision(context.Context, core.TxID) (core.Value, error) {
	return d.decision, nil
}

func (d *stubDB) PeekRange(context.Context, int64) (bool, error) { return d.hasRange, nil }

// stubCluster is the cluster shop. A server that is nil does not respond.
type stubCluster struct {
	dbs     [4]stubDB // by number
	servers []*link.Status
}

func allDatabases() core.Set { return core.FullSet(3) }

func paxosTx(seq uint32) core.TxID { return core.TxID{Origin: 1, Epoch: 1, Seq: seq} }

func lastResourceTx() core.TxID { return xid.FromRecordKey(xid.LastResourceBit>>xid.SeqBits, 1) }

func idOf(tx core.TxID) string { return link.ID(tx, allDatabases()) }

func (c *stubCluster) prepare(num uint8, tx core.TxID, seconds int) {
	c.dbs[num].prepared = append(c.dbs[num].prepared, rm.PreparedBranch{
		XID: xid.Namespace{Cluster: "shop"}.Format(tx, allDatabases(), num), Seconds: seconds,
	})
}

func (c *stubCluster) options() Options {
	o := Options{Cluster: "shop", Timeout: time.Minute, Databases: map[uint8]rm.Manager{
		1: &c.dbs[1], 2: &c.dbs[2], 3: &c.dbs[3],
	}}
	for i := range c.servers {
		o.Servers = append(o.Servers, fmt.Sprint("127.0.0.1:", i+1)) // only for Dial
	}
	o.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
		i := slices.Index(o.Servers, address)
		if c.servers[i] == nil {
			return nil, errDown
		}
		client, server := net.Pipe()
		go func() {
			if l, err := link.Accept(server); err == nil {
				defer l.Close()
				h := l.Hello
				h.Server, h.Status, h.StoreID = uint8(i+1), c.servers[i], c.servers[i].StoreID
				_ = l.Greet(&h) // the scan reports a failure
			}
		}()
		return client, nil
	}
	return o
}

func (c *stubCluster) list(t *testing.T) (reports []Report, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { reports, err = List(t.Context(), c.options()) })
	return reports, err
}

func ready(open ...link.Open) *link.Status { return &link.Status{Ready: true, Transactions: open} }

func TestListHasOnlyTransactionsInDoubtOldestFirst(t *testing.T) {
	t.Parallel()
	c := stubCluster{servers: []*link.Status{ready()}}
	c.servers[0].Became = link.BecameOpen
	c.dbs[1].prepared = []rm.PreparedBranch{{XID: "of another program"}}
	var want []string
	for seq := uint32(10); seq > 0; seq-- {
		c.prepare(1, paxosTx(seq), int(seq))
		want = append(want, idOf(paxosTx(seq)))
		c.servers[0].Transactions = append(c.servers[0].Transactions,
			link.Open{ID: idOf(paxosTx(100 + seq)), Outcome: "committed"})
	}
	reports, err := c.list(t)
	require.NoError(t, err)
	var got []string
	for _, r := range reports {
		got = append(got, r.ID)
	}
	require.Equal(t, want, got)
}

// One server still has the transaction open, and no database holds a branch.
func TestDecidedTransactionIsListedOnlyIfItMayBePending(t *testing.T) {
	t.Parallel()
	for _, outcome := range []link.Became{link.BecameCommitted, link.BecameAborted, link.BecameOpen} {
		c := stubCluster{servers: []*link.Status{ready(link.Open{ID: idOf(paxosTx(1))})}}
		c.servers[0].Became = outcome
		reports, err := c.list(t)
		require.NoError(t, err)
		require.Equal(t, outcome == link.BecameOpen, len(reports) == 1, outcome)

		c.dbs[2].isDown = true
		reports, err = c.list(t)
		require.ErrorIs(t, err, errDown)
		require.Len(t, reports, 1, outcome)
		if outcome != link.BecameOpen {
			require.Contains(t, reports[0].Next, "in database 2, once that is reachable")
		}
	}
}

func TestScanBelievesTheServerThatKnowsMost(t *testing.T) {
	t.Parallel()
	id := idOf(paxosTx(1))
	undecided := link.Open{ID: id}
	behind := link.Open{ID: id, Outcome: "committed", Missing: []int{1, 2}}
	ahead := link.Open{ID: id, Outcome: "committed", Missing: []int{2}}
	for _, order := range [][2]link.Open{
		{undecided, ahead}, {ahead, undecided}, {behind, ahead}, {ahead, behind},
	} {
		c := stubCluster{servers: []*link.Status{ready(order[0]), ready(order[1])}}
		reports, err := c.list(t)
		require.NoError(t, err)
		require.Len(t, reports, 1)
		require.Equal(t, "recovery commits it in database 2", reports[0].Next)
	}
}

// The second scan finds the branch, and so other participants than the first. The transaction is
// old all the same.
func TestListKeepsTransactionWhoseParticipantsBecomeKnown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := stubCluster{servers: []*link.Status{ready(link.Open{
			ID: link.ID(paxosTx(1), link.AnyDatabases), Provisional: true,
		})}}
		c.servers[0].Became = link.BecameOpen
		c.prepare(2, paxosTx(1), 0)
		options := c.options()
		options.Grace = time.Second
		options.Databases[2] = &recoveringDB{stubDB: &c.dbs[2]}
		reports, err := List(t.Context(), options)
		require.NoError(t, err)
		require.Len(t, reports, 1)
		require.Equal(t, idOf(paxosTx(1)), reports[0].ID)
	})
}

// recoveringDB fails its first scan.
type recoveringDB struct {
	*stubDB
	hasFailed bool
}

func (d *recoveringDB) ListPrepared(ctx context.Context) ([]rm.PreparedBranch, error) {
	if !d.hasFailed {
		d.hasFailed = true
		return nil, errDown
	}
	return d.stubDB.ListPrepared(ctx)
}

func TestServerErrorIsByNumber(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := stubCluster{servers: []*link.Status{nil, ready(), ready()}}
		s := NewScan(t.Context(), c.options())
		require.ErrorIs(t, s.ServerError(1), errDown)
		require.NoError(t, s.ServerError(2))
	})
}

// T16: two clusters may have the same name, and only their servers tell them apart.
func TestBranchIsOursOnlyIfItsRegistrationMatches(t *testing.T) {
	t.Parallel()
	two := []catalog.Registration{{Servers: "a b"}, {Suffix: "k3", Servers: "c d"}}
	for _, c := range []struct {
		prefix, cluster, storeID string
		registrations            []catalog.Registration
		want                     bool
	}{
		{xid.PaxosPrefix, "shop", "b", two, true},
		{xid.PaxosPrefix, "shop", "c", two, false},
		{xid.PaxosPrefix, "shop", "", two, true}, // no server has told its store ID
		{xid.PaxosPrefix, "shop.k3", "c", two, true},
		{xid.PaxosPrefix, "shop.zz", "c", two, false},
		{xid.PaxosPrefix, "shop", "c", two[1:], false},
		{xid.PaxosPrefix, "shop", "c", []catalog.Registration{{}}, true}, // without servers
		{xid.PaxosPrefix, "shop", "c", nil, true},
		{xid.PaxosPrefix, "shop.k3", "c", nil, false},
		{xid.PaxosPrefix, "other", "b", two, false},
		{xid.LastResourcePrefix, "shop", "c", two, true},
		{xid.LastResourcePrefix, "other", "b", two, false},
	} {
		s := Scan{options: Options{Cluster: "shop"}, servers: []*link.Status{nil, {StoreID: c.storeID}}}
		require.Equal(t, c.want, s.isOurs(c.cluster, c.registrations, c.prefix+c.cluster), "%+v", c)
	}
}

func TestFindNeedsAllDatabases(t *testing.T) {
	t.Parallel()
	var c stubCluster
	c.prepare(2, paxosTx(1), 1)
	s := NewScan(t.Context(), c.options())
	found, err := s.Find(t.Context(), paxosTx(1), allDatabases())
	require.NoError(t, err)
	require.Equal(t, core.Set(0).With(2), found.Pending())
	c.dbs[1].isDown = true
	_, err = s.Find(t.Context(), paxosTx(1), allDatabases())
	require.ErrorIs(t, err, errDown)
}

func TestOutcomeRequestWaitsForSlowBallot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		serve := func(conn net.Conn) {
			l, err := link.Accept(conn)
			if err != nil {
				return
			}
			response := l.Hello
			response.Server, response.Status = 1, &link.Status{Ready: true, Became: link.BecameForgotten}
			if l.Hello.Asks != link.AskStatus {
				l.KeepAlive(func() { time.Sleep(8 * link.MaxSync) })
			}
			if l.Greet(&response) == nil {
				_ = l.Messages(func([]core.Message) {}) // until the connection closes
			}
		}
		s := NewScan(t.Context(), Options{
			Cluster: "shop", Servers: []string{"127.0.0.1:7"}, Timeout: time.Second,
			Dial: func(context.Context, string, string) (net.Conn, error) {
				near, far := net.Pipe()
				go serve(far)
				return near, nil
			},
		})
		outcome, err := s.outcomeAtServers(t.Context(), &Candidate{Participants: core.SetOf(1)})
		require.NoError(t, err)
		require.Equal(t, link.BecameForgotten, outcome)
	})
}
