package link

import (
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/core"

	"github.com/stretchr/testify/require"
)

func TestOutcomeIsUnknownUnlessOneServerKnowsOrAllRespond(t *testing.T) {
	for _, c := range []struct {
		said []Became
		want Became
	}{
		{nil, BecameUnknown},
		{[]Became{BecameCommitted}, BecameCommitted},
		{[]Became{BecameOpen, BecameAborted}, BecameAborted},
		{[]Became{BecameForgotten, BecameOpen}, BecameOpen},
		{[]Became{BecameForgotten, BecameForgotten}, BecameUnknown},
		{[]Became{BecameUnheard, BecameUnheard}, BecameUnknown},
		{[]Became{BecameForgotten, BecameOpen, BecameCommitted}, BecameCommitted},
		{[]Became{BecameUnheard, BecameForgotten, BecameUnheard}, BecameForgotten},
		{[]Became{BecameUnheard, BecameUnheard, BecameUnheard}, BecameUnheard},
	} {
		require.Equal(t, c.want, Together(3, c.said), "%v", c.said)
	}
}

// Server 1 reports an address for server 2. Server 3 has no dialer.
func TestAskAllRetriesOnlyAtNewAddress(t *testing.T) {
	for name, c := range map[string]struct {
		runsAt, reported string
		retried          []string
		want             string // the address that responds for server 2
	}{
		"moved":                  {announced, announced, []string{announced}, announced},
		"moved and down":         {"nowhere", announced, []string{announced}, ""},
		"behind a proxy":         {address2, announced, nil, address2},
		"down":                   {"nowhere", "", nil, ""},
		"down after replacement": {"nowhere", address2, nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := &pipeNet{servers: map[string]func(*Link){
					address1: respond(Hello{
						StoreID: "ONE", Status: &Status{}, Addresses: map[int]string{2: c.reported, 3: address3},
					}),
					c.runsAt: respond(Hello{StoreID: "TWO", Status: &Status{}}),
				}}
				dialers := []*Dialer{{Address: address1, Net: n.dial}, {Address: address2, Net: n.dial}, nil}
				all, errs := AskAll(t.Context(), dialers, "shop", AskStatus, time.Second)
				require.ElementsMatch(t, append(c.retried, address1, address2), n.attempts())
				require.NoError(t, errs[0])
				require.Equal(t, "ONE", all[0].StoreID)
				require.Nil(t, all[2])
				require.NoError(t, errs[2])
				if c.want == "" {
					require.ErrorContains(t, errs[1], "is down")
					return
				}
				require.NoError(t, errs[1])
				require.Equal(t, "TWO", all[1].StoreID)
				require.Equal(t, c.want, dialers[1].Address)
			})
		})
	}
}

func TestAskAllIgnoresReplacedServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &pipeNet{servers: map[string]func(*Link){
			address1:  respond(Hello{StoreID: "ONE", Status: &Status{}}),
			announced: respond(Hello{StoreID: "NEW", Status: &Status{}}),
			address2:  respond(Hello{StoreID: "TWO", Status: &Status{}}),
			address3: respond(Hello{
				Status: &Status{}, ReplacedStores: []string{"ONE", "TWO"},
				Addresses: map[int]string{1: announced},
			}),
		}}
		var dialers []*Dialer
		for _, address := range []string{address1, address2, address3} {
			dialers = append(dialers, &Dialer{Address: address, Net: n.dial})
		}
		all, errs := AskAll(t.Context(), dialers, "shop", AskStatus, time.Second)
		require.Equal(t, "NEW", all[0].StoreID)
		require.Nil(t, all[1])
		require.ErrorContains(t, errs[1], "has been replaced")
	})
}

func TestDatabasesAreScannedOnlyOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := make(chan Hello, 2)
		n := &pipeNet{servers: map[string]func(*Link){
			address1: respond(Hello{}),
			address2: func(l *Link) {
				requests <- l.Hello
				respond(Hello{ScanToken: "token"})(l)
			},
		}}
		held, scans := map[uint8][]string{1: {"100000007_3"}}, 0
		look := func(address string) error {
			d := &Dialer{Address: address, Net: n.dial}
			return d.ReportScan(t.Context(), "shop", 3, func() map[uint8][]string {
				scans++
				return held
			})
		}
		require.NoError(t, look(address1))
		require.ErrorContains(t, look(address3), "is down")
		require.Zero(t, scans)
		require.NoError(t, look(address2))
		require.Empty(t, (<-requests).Held)
		report := <-requests
		require.Equal(t, "token", report.ScanToken)
		require.Equal(t, held, report.Held)
	})
}

func TestOnlyCanonicalTransactionIDsParse(t *testing.T) {
	tx, members, err := ParseID("1000100100000007_3")
	require.NoError(t, err)
	require.Equal(t, core.TxID{Origin: 0x1000, Epoch: 0x1001, Seq: 7}, tx)
	require.Equal(t, core.SetOf(1, 2), members)
	for _, id := range []string{
		"", "7", "7_", "x_3", "07_3", "A_3", "7_3 ", "7_3_1", "100000000_3", "7_0",
	} {
		_, _, err := ParseID(id)
		require.ErrorContains(t, err, "is not a transaction ID", "%q", id)
	}
}
