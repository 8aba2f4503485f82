package coursetest

import (
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
)

// majority is the quorum size for three acceptors.
const majority = 2

// instance is the Paxos instance for one participant's vote: the acceptors' state, and the
// responses that the program under test has received. The program's proposals and outcomes must
// follow from those responses. Proposals are identified by their proposal number (ballot).
type instance struct {
	acceptors map[string]*acceptorState
	promises  map[int]map[string]answer // received by the program, by proposal and acceptor
	accepted  map[int]map[string]answer // acceptances that the program knows of
	proposed  map[int]answer            // the values that the program has proposed
	newest    int                       // the program's latest proposal number
	before    int                       // the value of newest when the program was killed
}

// acceptorState is what an acceptor has promised and accepted.
type acceptorState struct {
	number int
	rival  bool // promised to a competing proposer
	bal    int  // the ballot of the accepted value, or 0
	value  string
}

// answer is an acceptor's response to the program.
type answer struct {
	bal   int // the ballot in which the value was accepted, or 0
	value string
	lines []string
}

func newInstance() *instance {
	i := &instance{
		acceptors: map[string]*acceptorState{}, promises: map[int]map[string]answer{},
		accepted: map[int]map[string]answer{}, proposed: map[int]answer{},
	}
	for _, a := range acceptors {
		i.acceptors[a] = &acceptorState{}
	}
	return i
}

// recordAnswer records an acceptor's response that the program has received.
func recordAnswer(where map[int]map[string]answer, proposal int, acceptor string, a answer) {
	if where[proposal] == nil {
		where[proposal] = map[string]answer{}
	}
	where[proposal][acceptor] = a
}

// prepare executes the program's prepare at an acceptor, and returns the type and fields of the
// response.
func (i *instance) prepare(acceptor string, n int) (string, map[string]any, answer) {
	b := i.acceptors[acceptor]
	if n < b.number || n == b.number && b.rival {
		return "rejected", map[string]any{"promised_id": b.number}, answer{}
	}
	b.number, b.rival = n, false
	if b.bal == 0 {
		return "promise", map[string]any{"accepted_value": nil}, answer{}
	}
	return "promise", map[string]any{"accepted_value": b.value, "accepted_proposal_id": b.bal},
		answer{bal: b.bal, value: b.value}
}

// accept executes the program's accept at an acceptor.
func (i *instance) accept(acceptor string, n int, value string) (string, map[string]any) {
	b := i.acceptors[acceptor]
	if n < b.number || n == b.number && b.rival {
		return "rejected", map[string]any{"promised_id": b.number}
	}
	*b = acceptorState{number: n, bal: n, value: value}
	return "accepted", map[string]any{"value": value}
}

// preempt makes an acceptor reject proposal n: it promises n+1 to a competing proposer.
func (i *instance) preempt(acceptor string, n int) {
	if b := i.acceptors[acceptor]; b.number <= n {
		b.number, b.rival = n+1, true
	}
}

// rival runs a correct competing proposer on a quorum. It proposes abort if nothing is accepted
// there.
func (i *instance) rival(quorum []string) {
	next, found := 1, acceptorState{value: "abort"}
	for _, a := range quorum {
		b := i.acceptors[a]
		next = max(next, b.number+1)
		if b.bal > found.bal {
			found = *b
		}
	}
	for _, a := range quorum {
		*i.acceptors[a] = acceptorState{number: next, rival: true, bal: next, value: found.value}
	}
}

// allows reports whether proposal n may have this value, given the promises that the program has
// received. The program may use any quorum of promises. If that quorum reports accepted values, the
// program must propose the value with the highest ballot. Otherwise it may propose the
// participant's vote, or abort.
func (i *instance) allows(n int, value, vote string) bool {
	heard := slices.Collect(maps.Values(i.promises[n]))
	for set := 1; set < 1<<len(heard); set++ {
		if bits.OnesCount(uint(set)) < majority {
			continue
		}
		var highest answer
		for k, a := range heard {
			if set>>k&1 == 1 && a.bal > highest.bal {
				highest = a
			}
		}
		if highest.bal > 0 && highest.value == value ||
			highest.bal == 0 && (value == "abort" || vote == "can_commit_yes") {
			return true
		}
	}
	return false
}

// lines returns the transcript lines of the promises for a proposal.
func (i *instance) lines(n int) (list []string) {
	for _, a := range acceptors {
		list = append(list, i.promises[n][a].lines...)
	}
	return list
}

// knows returns the chosen value if the program has learned that a majority accepted it in one
// ballot. Otherwise it returns "".
func (i *instance) knows() string {
	for _, all := range i.accepted {
		if len(all) >= majority {
			for _, a := range all {
				return a.value
			}
		}
	}
	return ""
}

// next describes the program's next step for a participant, or returns "" if there is none.
func (i *instance) next(participant string) string {
	names := func(all map[string]answer) string {
		return strings.Join(slices.Sorted(maps.Keys(all)), " and ")
	}
	switch n := i.newest; {
	case i.knows() != "":
		return ""
	case n == 0:
		return "prepare for " + participant
	case len(i.promises[n]) < majority || i.proposed[n].value != "":
		return fmt.Sprintf("prepare for %s with a proposal above %d, which no majority has accepted",
			participant, n)
	default:
		return fmt.Sprintf("accept for %s: %s have promised proposal %d, and are a majority",
			participant, names(i.promises[n]), n)
	}
}
