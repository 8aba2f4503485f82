package indoubt

import (
	"errors"
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// TestAppliedOutcomeIsNotInDoubt, although a server may not know that yet.
func TestAppliedOutcomeIsNotInDoubt(t *testing.T) {
	t.Parallel()
	s := Candidate{Participants: core.SetOf(1, 2), open: &link.Open{Databases: []int{1, 2}}}
	require.False(t, s.isComplete(), "it has no outcome")
	s.open.Outcome = "aborted"
	require.True(t, s.isComplete())
	s.XIDs = map[uint8]string{1: "px1_shop_1000100100000007_3_1"}
	require.False(t, s.isComplete())
}

func TestScanWithoutQuorumIsAnError(t *testing.T) {
	t.Parallel()
	ready, waits := &link.Status{Ready: true}, &link.Status{Why: "it waits for others"}
	gone := errors.New("connection refused")
	v := Scan{servers: []*link.Status{ready, nil, waits}, serverErrs: []error{nil, gone, nil}}
	require.EqualError(t, v.QuorumError(), "txn: the servers have no quorum; "+
		"server 2: connection refused; server 3: it waits for others")
	v.servers[2] = ready
	require.NoError(t, v.QuorumError())
}

// TestCombineServerResponses: two of three servers can decide a transaction that they have not
// heard of, unless one of them abstains for its range.
func TestCombineServerResponses(t *testing.T) {
	t.Parallel()
	unheard := &link.Status{Became: link.BecameUnheard}
	replaced := &link.Status{Became: link.BecameUnheard, Abstains: true}
	open := &link.Status{Became: link.BecameOpen}
	forgotten := &link.Status{Became: link.BecameForgotten}
	for _, c := range []struct {
		all  []*link.Status
		want link.Became
		why  string
	}{
		{[]*link.Status{unheard, unheard, unheard}, link.BecameOpen, ""},
		{[]*link.Status{nil, unheard, unheard}, link.BecameOpen, ""},
		{[]*link.Status{nil, nil, open}, link.BecameOpen, ""},
		{[]*link.Status{nil, nil, unheard}, "", "too few servers respond"},
		{[]*link.Status{nil, forgotten, unheard}, "", "too few servers respond"},
		{[]*link.Status{forgotten, unheard, replaced}, link.BecameForgotten, ""},
		{[]*link.Status{open, open, replaced}, link.BecameOpen, ""},
		{[]*link.Status{open, nil, replaced}, "", "before server 3 was replaced"},
	} {
		got, err := combine(c.all)
		require.Equal(t, c.want, got)
		if c.why != "" {
			require.ErrorContains(t, err, c.why)
		}
	}
}

// Database 2 holds a branch, and database 3 is the last resource.
func TestDiagnosisSaysWhatHappensNext(t *testing.T) {
	t.Parallel()
	const heuristic = "heuristic decision recorded, but not applied everywhere: run doubts finish "
	const undecided = "recovery decides it, once a service is running"
	open := &link.Status{Ready: true, Became: link.BecameOpen}
	committed := stubDB{decision: core.Committed, hasRange: true}
	for name, c := range map[string]struct {
		tx      core.TxID
		cluster stubCluster
		next    string
	}{
		"committed": {
			lastResourceTx(),
			stubCluster{dbs: [4]stubDB{3: committed}},
			"recovery commits it in database 2",
		},
		"another participant is down": {
			lastResourceTx(),
			stubCluster{dbs: [4]stubDB{1: {isDown: true}, 3: committed}},
			"recovery commits it in database 2",
		},
		"last resource is down": {
			lastResourceTx(),
			stubCluster{dbs: [4]stubDB{3: {isDown: true}}},
			"its last resource, database 3, is unavailable or was refused",
		},
		"no record": {lastResourceTx(), stubCluster{dbs: [4]stubDB{3: {hasRange: true}}}, undecided},
		"record outside the last resource": {
			lastResourceTx(),
			stubCluster{dbs: [4]stubDB{1: committed}},
			heuristic + idOf(lastResourceTx()),
		},
		"record without its range": {
			lastResourceTx(),
			stubCluster{dbs: [4]stubDB{3: {decision: core.Aborted}}},
			heuristic + idOf(lastResourceTx()),
		},
		"record in Paxos Commit mode": {
			paxosTx(1), stubCluster{dbs: [4]stubDB{3: committed}}, heuristic + idOf(paxosTx(1)),
		},
		"quorum": {paxosTx(1), stubCluster{servers: []*link.Status{open, open, nil}}, undecided},
		"no quorum": {
			paxosTx(1),
			stubCluster{servers: []*link.Status{open, nil, nil}},
			"it is decided once the servers have a quorum",
		},
	} {
		c.cluster.prepare(2, c.tx, 1)
		reports, _ := c.cluster.list(t) // the error names what is down
		require.Len(t, reports, 1, name)
		require.Equal(t, c.next, reports[0].Next, name)
	}
}

func TestDiagnosisNamesEachParticipantThatWasNotScanned(t *testing.T) {
	t.Parallel()
	c := stubCluster{dbs: [4]stubDB{3: {decision: core.Aborted, hasRange: true}}}
	c.prepare(1, lastResourceTx(), 1)
	options := c.options()
	delete(options.Databases, 2)
	reports, err := List(t.Context(), options)
	require.NoError(t, err)
	require.Len(t, reports, 1)
	require.Equal(t, "recovery rolls it back in database 1; database 2 was not scanned (not listed, "+
		"down, or a custom resource)", reports[0].Next)
}
