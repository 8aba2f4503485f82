//go:build unix

package docs_test

import (
	"regexp"
	"strings"
	"testing"

	"paxoscommit/internal/loopback"
	"paxoscommit/internal/slowtest"

	"github.com/stretchr/testify/require"
)

const bankPrelude = "trap 'kill -9 $(jobs -p) 2>/dev/null || true' EXIT\n"

func bankScript(t *testing.T) string {
	t.Helper()
	block := regexp.MustCompile("```sh\n([^`]+)```").
		FindStringSubmatch(read(t, "transactions/embedding.md"))
	require.NotNil(t, block)
	return block[1]
}

// The bank is a mock that fails in a given way once, and then commits.
func TestEmbeddingGuideRepeatsOnlyAborts(t *testing.T) {
	t.Parallel()
	function := regexp.MustCompile(`(?ms)^transact\(\) \{$.*?^\}$`).FindString(bankScript(t))
	require.NotEmpty(t, function)
	for failure, want := range map[string]string{
		"echo aborted: a vote was late >&2; exit 1": "calls 2, status 0",
		"exit 1":                              "calls 1, status 1",
		"echo committed: map; exit 1":         "calls 1, status 1",
		"echo panic: not aborted >&2; exit 1": "calls 1, status 1",
		"echo aborted >&2; exit 2":            "calls 1, status 2",
		"echo outcome unknown >&2; exit 3":    "calls 1, status 3",
	} {
		out := bash(t, t.TempDir(), function+`
			printf '#!/bin/sh\necho >>calls\n[ -e failed ] && exit\n: >failed\n%s\n' "$FAILURE" >bank
			chmod +x bank
			result=0
			transact 101=-5 201=5 || result=$?
			echo calls $(wc -l <calls), status $result`, "peers=none", "FAILURE="+failure)
		require.Contains(t, out, want, failure)
	}
}

// After the guide's commands, the servers restart with only the client's address, so that a
// transfer stays in doubt. Then all nodes are killed.
const bankCrash = `wait
start() { for name in "${@:2}"; do ./bank -peers $1 serve $name & done; }
for own in $(echo $peers | grep -o 'server[^,]*'); do start $own,${peers##*,} ${own%=*}; done
start $peers shard1 shard2
transact 101=-7 201=7 || echo exit status $?
kill -9 $(jobs -p)
wait
start $peers server1 server2 server3 shard1 shard2
transact 101=0 201=0
`

func TestEmbeddingGuideSurvivesKills(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, "runs a cluster, and waits for a timeout")
	script := regexp.MustCompile(`127\.0\.0\.1:\d+`).
		ReplaceAllStringFunc(bankScript(t)+bankCrash, func(string) string {
			port, err := loopback.Reserve()
			require.NoError(t, err)
			t.Cleanup(port.Release)
			return port.Address()
		})
	// A busy machine can abort any transaction, many times.
	script = strings.Replace(script, "$(seq 10)", "$(seq 100)", 1)
	out := bash(t, "..", bankPrelude+script, "TMPDIR="+t.TempDir())

	results := regexp.MustCompile(`(?m)^(committed|exit status).*`).FindAllString(out, -1)
	require.Len(t, results, 4, out)
	const before, after = "committed: map[101:95 201:105]", "committed: map[101:88 201:112]"
	require.Equal(t, []string{before, before, "exit status 3"}, results[:3])
	require.Contains(t, []string{before, after}, results[3])
	require.Contains(t, out, "shard1 has no address: add it to the -peers of server")
}

func TestEmbeddingExampleCanBeCopied(t *testing.T) {
	t.Parallel()
	slowtest.Mark(t, "compiles another module")
	bash(t, "..", `root=$PWD module=$(go list -m)
		cp examples/embedding/*.go go.mod go.sum "$DIR" && cd "$DIR"
		go mod edit -module example.com/bank -require "$module@v0.0.0" -replace "$module=$root"
		go test -vet=off -run TestDemonstration`, "DIR="+t.TempDir())

	guaranteed := read(t, "../compat/promised/api.txt")
	use := regexp.MustCompile(`[^.\w](core|driver|paxoscommit|simtest)\.([A-Z]\w*)`)
	names := use.FindAllStringSubmatch(bash(t, "..", "cat examples/embedding/*.go"), -1)
	require.NotEmpty(t, names)
	for _, name := range names {
		declared := regexp.MustCompile(name[1] + `, (const|var|func|type) ` + name[2] + `\b`)
		require.True(t, declared.MatchString(guaranteed), "%s is not guaranteed", name[0])
	}
}
