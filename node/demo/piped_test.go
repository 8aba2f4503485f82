package demo

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// serveAtPace returns the output of a node that gets its lines at once, or with a pause after each.
// It omits the node's own msg_id, which only counts its lines.
func serveAtPace(t *testing.T, o Options, pause time.Duration, lines []string) []string {
	t.Helper()
	var stdout bytes.Buffer
	if pause == 0 {
		lines = []string{strings.Join(lines, "\n")}
	}
	if o.Delay > 0 {
		o.Data = t.TempDir()
	}
	synctest.Test(t, func(t *testing.T) {
		r, input := io.Pipe()
		go func() {
			for _, line := range lines {
				io.WriteString(input, line+"\n")
				time.Sleep(pause)
			}
			time.Sleep(time.Second + 30*o.Delay)
			input.Close()
		}()
		o.Find, o.In, o.Out, o.Err = find, r, &stdout, io.Discard
		require.NoError(t, Run(t.Context(), o))
	})
	ownID := regexp.MustCompile(`"msg_id": ?\d+`)
	return split(bytes.NewBuffer(ownID.ReplaceAll(stdout.Bytes(), nil)))
}

func TestAcceptorAnswersPipedAndTypedLinesAlike(t *testing.T) {
	const p1, commit = `,"participant":"p1"`, `,"participant":"p1","value":"commit"`
	rng := rand.New(rand.NewPCG(1, 2))
	for round := range 40 {
		o := Options{Apart: round%2 == 1}
		if round < 2 {
			o.Delay = 15 * time.Second // longer than any other request waits for its turn
		}
		lines := []string{
			strings.Replace(courseInit, `"dest":"n1"`, `"dest":"a1"`, 1),
			phase(2, "prepare", 1, p1), phase(3, "accept", 1, commit),
			phase(4, "prepare", 2, p1), phase(5, "accept", 1, commit),
		}
		for id := 6; id < 25; id++ {
			more := fmt.Sprintf(`,"participant":"p%d","value":%q`, 1+rng.IntN(2),
				[]string{"commit", "abort"}[rng.IntN(2)])
			line := phase(id, []string{"prepare", "accept"}[rng.IntN(2)], rng.Int64N(5), more)
			lines = append(lines, strings.Replace(line, `"x"`, `"y"`, rng.IntN(2)))
		}
		piped := serveAtPace(t, o, 0, lines)
		require.ElementsMatch(t, serveAtPace(t, o, time.Second+3*o.Delay, lines), piped)
		require.Len(t, piped, len(lines))
		require.Contains(t, strings.Join(piped, ""), `"type": "accepted", "in_reply_to": 3`)
		require.Contains(t, strings.Join(piped, ""), `"type": "rejected", "in_reply_to": 5`)
	}
}

// The node hosts the participants, so their votes and acknowledgments are in its output.
func TestCoordinatorAndParticipantsAnswerPipedAndTypedLinesAlike(t *testing.T) {
	answer := regexp.MustCompile(`"dest": ?"c1"|"src": "p\d"`)
	rng := rand.New(rand.NewPCG(1, 2))
	for _, tc := range []struct{ protocol, request string }{
		{"", "paxos_commit_begin"}, {"2pc", "txn_begin"}, {"3pc", "txn_begin"}, {"", "3pc_prepare"},
	} {
		lines := []string{strings.Replace(courseInit, "]}", `],"protocol":"`+tc.protocol+`"}`, 1)}
		for id := 2; id < 20; id++ {
			from := rng.IntN(2)
			lines = append(lines, ask(id, tc.request, fmt.Sprintf(
				`,"tx_id":"t%d","operations":[{"transfer":%d,"from":"k%d","to":"k%d"}]`,
				id, 1+rng.IntN(1500), from, 1-from)))
		}
		answers := func(pause time.Duration) (all []string) {
			for _, line := range serveAtPace(t, Options{}, pause, lines) {
				// At any pace, an abort may arrive while a vote is being synced, and then replaces it.
				if answer.MatchString(line) && !strings.Contains(line, "can_commit_yes") {
					all = append(all, line)
				}
			}
			slices.Sort(all)
			return all
		}
		piped := answers(0)
		require.Equal(t, answers(time.Minute), piped, tc)
		require.Regexp(t, "(?s)can_commit_no.*have_committed", strings.Join(piped, "\n"), tc)
	}
}

func TestErrorsLeadFromABareLineToAPromise(t *testing.T) {
	const bare = `{"type":"prepare","msg_id":2,"proposal_id":1,"participant":"p1"}`
	example := regexp.MustCompile(`\{"src":"c\d".*\}$`)
	_, report := serve(t, "", courseInit, bare)
	wrapped := strings.Replace(example.FindString(report[0]), `{"type":...}`, bare, 1)
	_, report = serve(t, "", courseInit, wrapped)
	_, advice, found := strings.Cut(report[0], "n1 is not an acceptor")
	require.True(t, found, report)
	out, report := serve(t, "", example.FindString(advice), strings.Replace(wrapped, "n1", "a1", 1))
	require.Empty(t, report)
	require.Contains(t, out[1], `"type": "promise"`)
}

func TestMessageForAParticipantNamesTheRequestsThatCauseIt(t *testing.T) {
	for _, request := range []string{"can_commit", "pre_commit", "do_commit", "do_abort"} {
		_, report := serve(t, "", courseInit, ask(2, request, ""))
		require.Contains(t, report[0], "send txn_begin or paxos_commit_begin")
	}
}
