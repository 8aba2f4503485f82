package explore

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"testing"

	"paxoscommit/checker/mc"
	"paxoscommit/core"
	"paxoscommit/core/lastresource"
	"paxoscommit/specs"

	"github.com/stretchr/testify/require"
)

// Without any fault, a second transaction brings lock conflicts and eviction.
func TestOnlyTwoTransactionsConflictAndEvict(t *testing.T) {
	acceptor := core.Role{Kind: core.Acceptor, ID: 1}
	for _, z := range []Size{{RMs: 2}, {RMs: 1, Clients: 2}, {RMs: 2, Txns: 2}} {
		z.Acceptors, z.Leaders = 1, 1
		c := newConfig(t, retaining, z)
		m := newBounded(t, c)
		conflict, eviction := false, false
		m.visit = func(s state) {
			conflict = conflict || m.areAll(&s, len(c.Txns)-1, specs.Aborted)
			log := m.part(s.parts[c.Layout.NodeOf(acceptor)]).data.Monitor()
			eviction = eviction || log.Forgot(0, acceptor)
		}
		_, err := m.explore(bounded(mc.Options{Workers: 1}))
		require.NoError(t, err)
		require.Equal(t, len(c.Txns) > 1, conflict, "%v", z)
		require.Equal(t, len(c.Txns) > 1, eviction, "%v", z)
	}
}

func TestUnsupportedTransactionsAreRejected(t *testing.T) {
	for _, z := range []Size{{Txns: -1}, {Clients: -1, Txns: -1}, {Clients: 2, Txns: 2}, {Txns: 4}} {
		z.RMs, z.Acceptors, z.Leaders = 1, 1, 1
		_, err := NewConfig(correct, z)
		require.ErrorContains(t, err, "want 1 to 3 transactions")
	}
	_, err := NewConfig(lastresource.Protocol{}, Size{RMs: 2, Txns: 2})
	require.ErrorContains(t, err, "supports only one transaction")
}

func TestSpaceOfTwoTransactionsNeedsNewerReader(t *testing.T) {
	var file bytes.Buffer
	require.NoError(t, (&Space{Protocol: correct, Size: Size{RMs: 1, Txns: 2}}).Write(&file))
	text, err := gzip.NewReader(&file)
	require.NoError(t, err)
	var f spaceFile
	require.NoError(t, json.NewDecoder(text).Decode(&f))
	require.Equal(t, 4, f.Version)
	require.Equal(t, 2, f.Size.Txns)
}

func TestEachTransactionMustRefineTCommit(t *testing.T) {
	z := Size{RMs: 1, Acceptors: 1, Leaders: 1, Clients: 1, Txns: 2}
	m := emptyModel(newConfig(t, correct, z))
	require.Equal(t, z, m.cfg.Size())
	unprepared, id := m.parts.add()
	unprepared.rmState = []specs.RMStates{0, specs.RMStates(0).With(0, specs.Committed)}
	next := m.init
	next.parts[1] = id
	require.ErrorContains(t, m.refine(m.init, step{node: 1}, next), "c1.2")
}
