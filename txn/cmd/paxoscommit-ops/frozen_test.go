//go:build unix

package main

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxoscommit/internal/cli"
	"paxoscommit/txn/txntest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// frozenAddress returns an address at which the kernel accepts connections, and nothing answers.
func frozenAddress(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

func databasesFlag(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "databases.txt")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
	return " --databases " + file
}

func TestEachCommandReportsFrozenServer(t *testing.T) {
	if testing.Short() {
		t.Skip("starts PostgreSQL, and waits for the commands' timeouts")
	}
	t.Parallel()
	healthy := "2 " + txntest.PostgreSQL(t)
	servers := fmt.Sprintf(" --servers %s,%s,%s", frozenAddress(t), frozenAddress(t), frozenAddress(t))
	const silentServer = "handshake failed: .*timeout"
	want := map[string]string{ // by command line
		"status" + servers: silentServer,
		"outcome px1_dev_1000100100000007_3_1" + servers:      silentServer,
		"doubts" + servers + databasesFlag(t, healthy):        silentServer,
		"doubts finish" + servers + databasesFlag(t, healthy): silentServer,
	}
	for _, address := range []string{"app@tcp(%s)/shop", "postgres://app@%s/shop"} {
		file := databasesFlag(t, fmt.Sprintf("1 "+address+"\n", frozenAddress(t))+healthy)
		want["doubts"+file] = "database 1: no response in"
		for _, command := range []string{"check", "doubts finish", "doubts audit", "doubts retire 3"} {
			want[command+file] = "database 1.*no response in time.*frozen"
		}
	}

	type result struct {
		line, output string
		code         int
	}
	results := make(chan result, len(want))
	for line := range want { // all at once, because they only wait
		go func() {
			code, stdout, stderr := app.Run("", strings.Fields(line)...)
			results <- result{line, stdout + stderr, code}
		}()
	}
	for range len(want) {
		select {
		case r := <-results:
			assert.Regexp(t, want[r.line], r.output, r.line)
			assert.NotEqual(t, cli.ExitHolds, r.code, r.line)
			delete(want, r.line)
		case <-time.After(2 * time.Minute):
			require.FailNow(t, "these commands hang", "%q", want)
		}
	}
}
