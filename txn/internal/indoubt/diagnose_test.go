package indoubt

import (
	"errors"
	"testing"

	"paxoscommit/internal/link"

	"github.com/stretchr/testify/require"
)

// TestAppliedOutcomeIsNotInDoubt, although a server may not know that yet.
func TestAppliedOutcomeIsNotInDoubt(t *testing.T) {
	t.Parallel()
	s := Candidate{open: &link.Open{Databases: []int{1, 2}}}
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
	replaced := &link.Status{Became: link.BecameUnheard, Silent: true}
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
