package demo

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxoscommit/node/internal/wal"

	"github.com/stretchr/testify/require"
)

// With -store, TestStoredDataDirectoriesOpen first adds the directories of this version.
var store = flag.String("store", "", "add data directories to compat/testdata under this version")

// archive holds the data directories of each version, as VERSION/PROTOCOL/NODE. Transfers of 10, 20
// and 30 went from account 1 to account 2, and then all nodes were killed.
const archive = "../../compat/testdata/nodes"

// systems returns the init messages of the archived nodes, by protocol.
func systems() map[string]string {
	all := map[string]string{"course": `"participants":["p1","p2"],"acceptors":["a1","a2","a3"]`}
	for _, protocol := range []string{
		"paxos-commit", "faster-paxos-commit", "2pc", "3pc", "3pc-timeouts",
	} {
		nodes, roles := `"n1","n2","n3","n4","n5","n6"`, `"acceptors":3,"leaders":1`
		if strings.Contains(protocol, "pc") {
			nodes, roles = `"n1","n2","n3"`, `"tms":1`
		}
		all[protocol] = fmt.Sprintf(`"node_ids":[%s],"system":{"protocol":%q,"rms":2,%s,"accounts":2,`+
			`"opening":100}`, nodes, protocol, roles)
	}
	return all
}

// client transfers money between two accounts.
type client struct {
	t        *testing.T
	town     *network
	protocol string
	seq      int
}

// visit starts the nodes of a directory, calls do with a client, and crashes the nodes.
func visit(t *testing.T, dir, protocol string, seq int, do func(c *client)) {
	synctest.Test(t, func(t *testing.T) {
		w := &network{inputs: map[string]chan string{}, told: make(chan string, 1000)}
		c := &client{t, w, protocol, seq}
		ctx, cancel := context.WithCancel(t.Context())
		var group sync.WaitGroup
		for n := range max(1, strings.Count(systems()[protocol], `"n`)-1) {
			name := fmt.Sprint("n", n+1)
			c.town.startNode(ctx, t, &group, name, filepath.Join(dir, name), false, systems()[protocol])
		}
		defer func() { // also if the test has failed, so that the next one runs
			cancel()
			group.Wait()
			time.Sleep(disk) // a sync may be under way
		}()
		do(c)
	})
}

// move transfers money, and reports whether that was committed.
func (c *client) move(from, to, amount int) bool {
	c.seq++
	ask := fmt.Sprintf(`{"src":"cl1","dest":"n1","body":{"type":"core/request","from":"cl1",`+
		`"to":"rm1","tx":"c1.%d","members":[1,2],"work":{"from":%d,"to":%d,"amount":%d}}}`,
		c.seq, from, to, amount)
	if c.protocol == "course" {
		ask = fmt.Sprintf(`{"src":"cl1","dest":"n1","body":{"type":"paxos_commit_begin","msg_id":%d,`+
			`"operations":[{"transfer":%d,"from":"acct%d","to":"acct%d"}]}}`, c.seq+1, amount, from, to)
	}
	c.town.inputs["n1"] <- ask + "\n"
	for {
		select {
		case line := <-c.town.told:
			require.NotContains(c.t, line, `"error"`)
			switch {
			case strings.Contains(line, `"core/commit"`), strings.Contains(line, `"outcome": "committed"`),
				strings.Contains(line, `"outcome":"committed"`):
				return true
			case strings.Contains(line, `"core/abort"`), strings.Contains(line, `"outcome": "aborted"`),
				strings.Contains(line, `"outcome":"aborted"`):
				return false
			}
		case <-time.After(time.Minute):
			require.Fail(c.t, "no outcome", ask)
		}
	}
}

// This version reads everything that each earlier version stored. A cluster starts with 100 in each
// account, and a course node with 1000.
func TestStoredDataDirectoriesOpen(t *testing.T) {
	if *store != "" {
		for _, protocol := range slices.Sorted(maps.Keys(systems())) {
			visit(t, filepath.Join(archive, *store, protocol), protocol, 0, func(c *client) {
				for _, amount := range []int{10, 20, 30} {
					require.True(c.t, c.move(1, 2, amount))
					if amount < 30 {
						time.Sleep(time.Minute) // until the accounts are free
					}
				}
			})
		}
	}
	stored, err := filepath.Glob(filepath.Join(archive, "*", "*"))
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(stored), 16)
	for _, source := range stored {
		version, protocol := filepath.Base(filepath.Dir(source)), filepath.Base(source)
		t.Run(version+"/"+protocol, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(source)))
			if version == "eb496bf" && protocol == "course" {
				refused(t, dir)
				return
			}
			one, both := 40, 200
			if protocol == "course" {
				one, both = 940, 2000
			}
			for life := range 3 { // the second one reads what this version has written, and the third again
				visit(t, dir, protocol, 1000*(life+1), func(c *client) {
					for _, way := range []struct {
						from, to, amount int
						moves            bool
					}{
						{1, 2, one + 1, false},
						{1, 2, one, true},
						{1, 2, 1, false},
						{2, 1, both + 1, false},
						{2, 1, both, true},
						{1, 2, both - one, true},
					} {
						time.Sleep(time.Minute) // until nothing is in doubt, and the accounts are free
						require.Equal(c.t, way.moves, c.move(way.from, way.to, way.amount), "%+v", way)
					}
					time.Sleep(time.Minute)
				})
			}
		})
	}
}

// refused checks that a node rejects a course directory of format 1, says why, and does not modify
// it.
func refused(t *testing.T, dir string) {
	t.Helper()
	before, err := os.ReadFile(filepath.Join(dir, "n1", "log"))
	require.NoError(t, err)
	err = Run(t.Context(), Options{
		Data: filepath.Join(dir, "n1"), Find: find, In: strings.NewReader(courseInit + "\n"),
		Out: os.Stderr, Err: os.Stderr,
	})
	require.ErrorIs(t, err, wal.ErrOlder)
	require.ErrorContains(t, err,
		"it has format 1; this program has 2. Only the version that wrote it can read it")
	after, err := os.ReadFile(filepath.Join(dir, "n1", "log"))
	require.NoError(t, err)
	require.Equal(t, before, after)
}
