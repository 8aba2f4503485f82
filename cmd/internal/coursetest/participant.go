package coursetest

import (
	"fmt"
	"strings"
	"time"

	"paxoscommit/checker"
)

// transfers is the number of transactions in one participant trial.
const transfers = 8

// testParticipant acts as a coordinator that sends each vote request and each outcome twice, and
// occasionally kills the program. A participant may vote either way, but must not change its vote.
func testParticipant(g *trial) error {
	if err := g.init("p1"); err != nil {
		return err
	}
	for i := range transfers {
		id := fmt.Sprintf("txn%d", i+1)
		vote, err := g.twice(id, "can_commit", []string{"can_commit_yes", "can_commit_no"})
		if err != nil {
			return err
		}
		g.report.Votes++
		tell, want := "do_abort", "have_aborted"
		if vote == "can_commit_yes" && g.rng.IntN(3) > 0 {
			tell, want = "do_commit", "have_committed"
		}
		if _, err := g.twice(id, tell, []string{want}); err != nil {
			return err
		}
	}
	return nil
}

// answerTo waits for the response to a request, and returns nil on a timeout.
func (g *trial) answerTo(id int) (*message, error) {
	wait := g.timeout()
	greeting := g.sendProbe()
	for deadline := time.Now().Add(wait); ; {
		h, err := g.receive(time.Until(deadline))
		if err != nil || h == nil || h.answers(id) {
			return h, err
		}
		if h.answers(greeting) {
			deadline = time.Now().Add(g.grace())
		}
	}
}

// twice sends a request, may restart the program, and sends it again. Both responses must be equal,
// and one of wanted.
func (g *trial) twice(id, kind string, wanted []string) (first string, err error) {
	var said []string
	for kills := g.report.Kills; ; {
		question, text := g.send("c1", g.self, kind, map[string]any{
			"txn_id": id, "operations": []map[string]any{{"transfer": 10, "from": "a", "to": "b"}},
		})
		h, err := g.answerTo(question)
		switch {
		case err != nil:
			return "", err
		case h == nil || h.Type == "error" && first == "":
			return "", g.silent("%s in response to %s of %s", strings.Join(wanted, " or "), kind, id)
		case h.Type != wanted[0] && h.Type != wanted[len(wanted)-1]:
			p := checker.Contract
			if strings.HasPrefix(h.Type, "have_") {
				p = checker.Consistency
			}
			return "", g.violation(p, "it answered %s of %s with %q, want %s", kind, id, h.Type,
				strings.Join(wanted, " or "))
		case first != "" && h.Type != first:
			p := checker.Agreement
			if kills < g.report.Kills {
				p = checker.Durability
			}
			return "", g.contradicts(said, p, "it answered %s for %s, after answering %s", h.Type, id, first)
		case first != "":
			return first, nil
		}
		g.markImplemented()
		first, said = h.Type, []string{text, h.text}
		if g.config.Restarts && g.rng.IntN(10) == 0 {
			if err := g.restart(); err != nil {
				return "", err
			}
		}
	}
}
