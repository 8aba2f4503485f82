package simcmd

import (
	"fmt"
	"strconv"
	"strings"

	"paxoscommit/cmd/internal/costs"
)

// formulas are the published costs of one protocol in one placement; -1 means not published.
type formulas struct {
	text                string // of the messages
	messages, delays    int
	writesText          string
	writes, writeDelays int
}

// unpublished stands for a protocol without published costs.
var unpublished = formulas{"", -1, -1, "", -1, -1}

// publishedWithOptions returns the costs of the textbook form: each vote goes to the leader, which
// runs both phases of Paxos with four messages per acceptor. No other option has a formula.
func publishedWithOptions(protocol, options string, at costs.Placement, n, f int) formulas {
	want := unpublished
	if protocol == "paxos-commit" && options == "relayed" && at == costs.Apart {
		want.text, want.messages = "3N+4(2F+1)", 3*n+4*(2*f+1)
	}
	return want
}

// formatFormula formats a formula for the column after a count, and shows any mismatch.
func formatFormula(text string, counted, want int) string {
	switch {
	case want < 0:
		return ""
	case want != counted:
		return fmt.Sprintf("%s gives %d", text, want)
	}
	return "= " + text
}

// formatCount formats a count, followed by the published value if that differs.
func formatCount(counted, want int) string {
	if want >= 0 && want != counted {
		return fmt.Sprintf("%d, not %d", counted, want)
	}
	return strconv.Itoa(counted)
}

func (f formulas) agrees(c costs.Costs) bool {
	same := func(counted, want int) bool { return want < 0 || want == counted }
	return same(c.Messages, f.messages) && same(c.Delays, f.delays) && same(c.Writes, f.writes) &&
		same(c.WriteDelays, f.writeDelays)
}

// published returns the costs in the literature, which are those of Gray and Lamport, 3.2 and 4.3:
//
//   - Delays are known for at least two resource managers, and with acceptors for F at least 1.
//   - There is one more write delay than in the paper's table, which assumes that all resource
//     managers prepare at the same time.
//   - The row of replicated-2pc follows from its flow of messages (Corbett et al., "Spanner",
//     4.2.1). That paper does not specify how far the writes of a leader and its followers overlap.
//   - The row of last-resource is that of 2pc without the log of a coordinator.
func published(protocol string, at costs.Placement, n, f int) formulas {
	paxos := func(text string, messages, delays int) formulas {
		return formulas{text, messages, delays, "N+F+1", n + f + 1, 3}
	}
	// Skeen's 5N messages and 5 delays assume that the coordinator starts the commit. Here rm1 starts
	// it by sending its vote, which saves one message (the request for that vote) and adds one delay.
	threePhase := map[costs.Placement]formulas{
		costs.Apart:     {"5N-1", 5*n - 1, 6, "", -1, -1},
		costs.CoLocated: {"5N-5", 5*n - 5, 5, "", -1, -1},
	}
	rows := map[string]map[costs.Placement]formulas{
		"paxos-commit": {
			costs.Apart:            paxos("(N+1)(F+3)-2", (n+1)*(f+3)-2, 5),
			costs.LeaderOnAcceptor: paxos("(N+1)(F+3)-4", (n+1)*(f+3)-4, 5),
			costs.CoLocated:        paxos("N(F+3)-3", n*(f+3)-3, 4),
		},
		"faster-paxos-commit": {
			costs.Apart:            paxos("N(2F+3)", n*(2*f+3), 4),
			costs.LeaderOnAcceptor: paxos("2NF+3N-1", 2*n*f+3*n-1, 4),
			costs.CoLocated:        paxos("(N-1)(2F+3)", (n-1)*(2*f+3), 3),
		},
		"2pc": {
			costs.Apart:     {"3N-1", 3*n - 1, 4, "N+1", n + 1, 3},
			costs.CoLocated: {"3N-3", 3*n - 3, 3, "N+1", n + 1, 3},
		},
		"3pc":          threePhase,
		"3pc-course":   threePhase,
		"3pc-timeouts": threePhase,
		"replicated-2pc": {costs.Apart: {
			"3N+2F(2N+1)", 3*n + 2*f*(2*n+1), 7, "(F+1)(2N+1)", (f + 1) * (2*n + 1), -1,
		}},
		"last-resource": {costs.Apart: {"3N-3", 3*n - 3, 3, "N", n, 2}},
	}
	r, ok := rows[protocol][at]
	if !ok {
		return unpublished
	}
	tolerates := strings.Contains(protocol, "paxos") || strings.Contains(protocol, "replicated")
	switch {
	case n < 2:
		r.delays, r.writeDelays = -1, -1
	case f < 1 && tolerates, n == 2 && at == costs.CoLocated && protocol == "paxos-commit":
		// The second case has 3 delays: each acceptor has one of the two votes on its node, and needs no
		// Prepare
		r.delays = -1
	}
	return r
}
