package server

import (
	"errors"
	"fmt"
	"testing"

	"paxoscommit/checker/mc"

	"github.com/stretchr/testify/require"
)

// rangeRules is a model of ID range allocation. A server picks a range for a client, and asks all
// servers to register it. The client gets it when a majority has registered it as new. Meanwhile
// servers lose their data directories, one at a time. An allocation in progress continues, as on a
// server that was partitioned and replaced.
//
// All allocations pick the same range, because a run with several ranges projects onto one such run
// for each.
type rangeRules struct {
	copies int  // an empty server copies from this many peers before it votes
	names  bool // a registration carries store IDs, and a mismatch rejects it
	backup bool // a data directory can be restored from a backup
	starts bool // a server copies at every start, not only when it is empty
}

const (
	modelServers = 3
	modelClients = 2
	modelLosses  = 3
)

// perServer has a number for each server. Store IDs count from 1, so 0 is an unknown one.
type perServer [modelServers]uint8

type rangeState struct {
	known   perServer // 1: the server has registered the range
	old     perServer // 1: its backup has it
	storeID perServer
	met     [modelServers]perServer // the store IDs that each server knows
	copied  perServer               // a set: itself and the peers copied so far; 0: it votes
	named   [modelClients]perServer // the store IDs in each registration; zero: none in progress
	by      [modelClients]uint8     // a set: the servers that have registered it
	losses  uint8
}

type rangeAction struct {
	what string
	a, b int
}

func (x rangeAction) String() string { return fmt.Sprintf("%s %d %d", x.what, x.a+1, x.b+1) }

func (m rangeRules) Init() []rangeState {
	s := rangeState{storeID: perServer{1, 1, 1}}
	for i := range s.met {
		s.met[i] = s.storeID
	}
	return []rangeState{s}
}

func (m rangeRules) Actions(s rangeState, buf []rangeAction) []rangeAction {
	for i := range modelServers {
		if s.copied == (perServer{}) && s.losses < modelLosses {
			buf = append(buf, rangeAction{"lose", i, 0})
			if m.backup {
				buf = append(buf, rangeAction{"back-up", i, 0}, rangeAction{"restore", i, 0})
			}
		}
		for k := range modelServers {
			if s.copied[i] != 0 && s.copied[i]>>k&1 == 0 && s.copied[k] == 0 {
				buf = append(buf, rangeAction{"copy", i, k})
			}
		}
	}
	for j := range modelClients {
		for i := range modelServers {
			switch {
			case s.copied[i] != 0 || isMajority(s.by[j]):
			case s.named[j] == perServer{}:
				buf = append(buf, rangeAction{"draw", j, i})
			case s.by[j]>>i&1 == 0:
				buf = append(buf, rangeAction{"register", j, i})
			}
		}
	}
	return buf
}

func isMajority(set uint8) bool { return set&(set-1) != 0 } // two of three

func (m rangeRules) Next(s rangeState, x rangeAction) rangeState {
	switch i, k := x.a, x.b; x.what {
	case "lose":
		s.losses++
		s.known[i], s.met[i] = 0, perServer{}
		m.start(&s, i)
	case "back-up":
		s.old[i] = s.known[i]
	case "restore":
		s.losses++
		s.known[i] = s.old[i]
		if m.starts {
			m.start(&s, i)
		}
	case "copy":
		s.known[i] |= s.known[k]
		s.met[i][k], s.met[k][i] = s.storeID[k], s.storeID[i]
		if s.copied[i] |= 1 << k; m.copies == 1 || s.copied[i] == 1<<modelServers-1 {
			s.copied[i] = 0
		}
	case "draw":
		s.named[i] = s.met[k]
	case "register":
		m.register(&s, i, k)
	}
	return s
}

// start gives a server a new store ID.
func (m rangeRules) start(s *rangeState, i int) {
	s.storeID[i]++
	s.met[i][i] = s.storeID[i]
	if m.copies > 0 {
		s.copied[i] = 1 << i
	}
}

// register makes server i register the range of client j, or reject it.
func (m rangeRules) register(s *rangeState, j, i int) {
	refuses := s.known[i] == 1
	for k, storeID := range s.named[j] {
		refuses = refuses || m.names && storeID != 0 && s.met[i][k] != 0 && s.met[i][k] != storeID
	}
	if refuses { // the allocation starts over
		s.by[j], s.named[j] = 0, perServer{}
		return
	}
	s.known[i] = 1
	s.by[j] |= 1 << i
}

func (m rangeRules) AppendKey(dst []byte, s rangeState) []byte {
	dst = append(dst, s.losses)
	for _, p := range append([]perServer{s.known, s.old, s.storeID, s.copied}, s.met[:]...) {
		dst = append(dst, p[:]...)
	}
	for j := range modelClients {
		dst = append(append(dst, s.by[j]), s.named[j][:]...)
	}
	return dst
}

// The model checker explores every interleaving (M5). Each simpler rule fails; steps is the length
// of its shortest counterexample.
func TestRangeAllocationModel(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		rules  rangeRules
		states uint64 // if it holds
		steps  int    // if it fails
	}{
		{"the rules", rangeRules{2, true, false, false}, 79_031, 0},
		{"an empty server votes at once", rangeRules{0, true, false, false}, 0, 8},
		{"it copies from one other server", rangeRules{1, true, false, false}, 0, 8},
		{"a registration has no store IDs", rangeRules{2, false, false, false}, 0, 9},
		{"a data directory is restored", rangeRules{2, true, true, false}, 0, 7},
		{"the same, and servers copy at every start", rangeRules{2, true, true, true}, 845_087, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			if testing.Short() && c.states > 100_000 {
				t.Skip("it takes some seconds")
			}
			r, err := mc.Explore(c.rules, []mc.Property[rangeState, rangeAction]{{
				Name: "unique", Kind: mc.Always, Check: func(s rangeState) error {
					if isMajority(s.by[0]) && isMajority(s.by[1]) {
						return errors.New("two clients have the same range")
					}
					return nil
				},
			}}, mc.Options{})
			require.NoError(t, err)
			found := r.Findings()[0]
			require.Len(t, found.Actions, c.steps, "%v", found.Actions)
			if c.states > 0 {
				require.Equal(t, mc.Holds, r.Verdict)
				require.Equal(t, c.states, r.Distinct)
			}
		})
	}
}
