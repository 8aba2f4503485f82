package history

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// jepsenEvents converts the notation of testdata/jepsen-errors.txt to EDN.
func jepsenEvents(text string) string {
	const event = "{:process %s, :type %s, :f %s, :value %s}\n"
	var edn strings.Builder
	for line := range strings.Lines(text) {
		switch words := strings.SplitN(strings.TrimSpace(line), " ", 3); {
		case line[0] == '{':
			edn.WriteString(line)
		case words[1][0] == ':':
			f, value, _ := strings.Cut(words[2], " ")
			fmt.Fprintf(&edn, event, words[0], words[1], f, value)
		default:
			argument, result, _ := strings.Cut(words[2], " -> ")
			fmt.Fprintf(&edn, event, words[0], ":invoke", ":"+words[1], argument)
			fmt.Fprintf(&edn, event, words[0], ":ok", ":"+words[1], cmp.Or(result, argument))
		}
	}
	return edn.String()
}

func TestEachJepsenErrorIsRejectedOrDocumented(t *testing.T) {
	cases, err := os.ReadFile("testdata/jepsen-errors.txt")
	require.NoError(t, err)
	page, err := os.ReadFile("../../docs/testing/workloads.md")
	require.NoError(t, err)
	_, differences, _ := strings.Cut(string(page), "## Differences from Jepsen")
	covered := map[Model]bool{ModelWriteOnce: true} // Jepsen has no such workload.
	for _, c := range strings.Split(string(cases), "\n\n")[1:] {
		header, text, _ := strings.Cut(c, "\n")
		fields := strings.Split(header, " | ")
		for name := range strings.FieldsSeq(fields[0]) {
			model, err := ParseModel(name)
			require.NoError(t, err)
			covered[model] = true
			t.Run(name+"/"+fields[1], func(t *testing.T) {
				require.Regexp(t, "^"+fields[2], textReport(t, jepsenEvents(text), ReadOptions{Model: model}))
				if fields[2] != "Illegal" {
					require.Contains(t, differences, fields[3])
				}
			})
		}
	}
	require.Len(t, covered, len(Models()))
}

func TestKafkaSendOrderIgnoresSendsWithoutAnOrder(t *testing.T) {
	const poll = "2 poll [[:poll]] -> [[:poll {:k [[0 2] [1 1]]}]]"
	for sends, want := range map[string]string{
		"0 :invoke :send [[:send :k 1]]\n0 :info :send nil\n1 send [[:send :k 2]]\n": "^Ok",
		"0 :invoke :send [[:send :k 1]]\n0 :fail :send nil\n" +
			"0 send [[:send :k 2]]\n0 send [[:send :k 1]]\n": "^Ok",
		"0 send [[:send :k 1]]\n0 send [[:send :k 2]]\n1 send [[:send :k 1]]\n": "^Unknown",
	} {
		require.Regexp(t, want, reportOf(t, jepsenEvents(sends+poll)), sends)
	}
}

func TestKafkaSendThatTimedOutMayLandAfterTheNext(t *testing.T) {
	const log = `{"client":0,"op":"send","value":[["send","k",1]],"start":1,"end":2,"status":%q}
		{"client":0,"op":"send","value":[["send","k",2]],"start":3,"end":4,"status":"ok"}
		{"client":1,"op":"poll","value":[["poll"]],"start":5,"end":6,"status":"ok",` +
		`"result":[["poll",{"k":[[0,2],[1,1]]}]]}`
	for status, want := range map[string]string{"timeout": "^Ok", "ok": "Nonmonotonic send"} {
		require.Regexp(t, want, reportOf(t, fmt.Sprintf(log, status)))
	}
}

func TestKafkaSendOrderSpansASendWithoutAnOffset(t *testing.T) {
	require.Contains(t, reportOf(t, jepsenEvents(`0 send [[:send :k 1]] -> [[:send :k [5 1]]]
		0 send [[:send :k 2]]
		0 send [[:send :k 3]] -> [[:send :k [4 3]]]`)), "Nonmonotonic send: line 6 ")
}
