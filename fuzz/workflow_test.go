package fuzz_test

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"paxoscommit/fuzz/internal/require"
	"paxoscommit/internal/slowtest"
)

// bug is a source mutation of a protocol: the correct lines and their replacement.
type bug struct{ name, right, wrong string }

// example is a protocol in its own module, with bugs to inject.
type example struct {
	module string // its directory, relative to the root
	path   string // import path of its package
	file   string // its source file within the module, without .go
	bugs   []bug
}

func examples() []example {
	return []example{
		{"examples/shop", "example.com/shop", "shop", shopBugs()},
		{"examples/protocols", "example.com/protocols/cornus", "cornus/cornus", cornusBugs()},
	}
}

func cornusBugs() []bug {
	return []bug{
		// The storage returns the requested vote instead of the stored one.
		{"deafwriter", "core.VoteOf(rm, s.votes.Of(rm))", "m.Votes"},
		// The storage responds before the vote is durable.
		{"earlyanswer", "Send(m.From, core.Message{Type: msg", "SendNow(m.From, core.Message{Type: msg"},
		// A participant aborts on a timeout without reading the logs.
		{"lonelyabort", "terminate(tx)\n\tawaitOutcome(tx)", "p.learn(tx, core.Aborted)"},
	}
}

func shopBugs() []bug {
	return []bug{
		{
			"unloggedabort", "c.decide(tx, core.Aborted)",
			"c.outcome = core.Aborted; " +
				"tx.Broadcast(core.RM, tx.Members(), core.Message{Type: core.MsgAbort})",
		},
		// The vote is not durable before the database has prepared.
		{"earlyvote", "p.asked = true", "p.asked, p.vote = true, core.Prepared; p.sendVote(tx)"},
		{"lonelyabort", "{ p.sendVote(tx) }", "{ p.OnMessage(tx, core.Message{Type: core.MsgAbort}) }"},
	}
}

// The test follows a user's workflow for each bug, in a separate module: Check fails, the generated
// test is pasted unchanged and fails too, and it passes once the bug is fixed.
func TestPastedTestFailsUntilBugIsFixed(t *testing.T) {
	slowtest.Mark(t, "runs many builds")
	for _, x := range examples() {
		t.Run(path.Base(x.file), func(t *testing.T) { workflow(t, &x) })
	}
}

func workflow(t *testing.T, x *example) {
	root, err := filepath.Abs("..")
	require.NoError(t, err)
	dir := t.TempDir()
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(root, x.module, name))
		require.NoError(t, err)
		return string(text)
	}
	write := func(text string, name ...string) {
		file := filepath.Join(append([]string{dir}, name...)...)
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o777))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o666))
	}
	module := strings.Fields(read("go.mod"))[1]
	packages := regexp.MustCompile(`(?s)(.*?)\n(?:FAIL|ok  )\t` + module + `/([a-z]+)\t`)
	// test runs the tests of all packages and returns the output of each.
	test := func(pattern string) map[string]string {
		cmd := exec.CommandContext(t.Context(), "go", "test", "-v", "-run", pattern, "./...")
		cmd.Dir = dir
		text, _ := cmd.CombinedOutput() // the output shows any failure
		printed := map[string]string{}
		for _, part := range packages.FindAllStringSubmatch(string(text), -1) {
			printed[part[2]] = part[1]
		}
		require.Equal(t, len(x.bugs), len(printed), "%s", text)
		return printed
	}

	write(strings.ReplaceAll(read("go.mod"), "=> ../..", "=> "+strconv.Quote(root)), "go.mod")
	write(read("go.sum"), "go.sum")
	source := read(x.file + ".go")
	for _, bug := range x.bugs {
		require.Equal(t, 1, strings.Count(source, bug.right), bug.name)
		write(strings.ReplaceAll(source, bug.right, bug.wrong), bug.name, "protocol.go")
		write(strings.ReplaceAll(read(x.file+"_test.go"), x.path, module+"/"+bug.name),
			bug.name, "protocol_test.go")
	}
	pasted := regexp.MustCompile(`(?m)^ +package [a-z]+_test\n(?s:.*?)\n +}\n`)
	for name, text := range test("^(Test|Fuzz)(Shop|Cornus)$") {
		// The seed inputs of the fuzz target fail too, with one line each.
		require.Equal(t, 1, strings.Count(text, "fuzz.Regress(t, `"), "%s", text)
		require.Contains(t, text, "--- FAIL: Test")
		require.Contains(t, text, "begin cl1\n")
		write(pasted.FindString(text), name, "regress_test.go")
	}
	const printed = "Test(Agreement|Consistency|Validity|Durability|History|Linearizability)"
	for name, text := range test(printed) {
		require.Contains(t, text, "--- FAIL: Test", name)
		require.Contains(t, text, " at step ", name)
	}
	for _, bug := range x.bugs {
		write(source, bug.name, "protocol.go")
	}
	for name, text := range test(printed) {
		require.Contains(t, text, "--- PASS: Test", name)
	}
}
