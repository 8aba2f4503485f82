package txn

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxoscommit/internal/testdb"
	"paxoscommit/txn/internal/memstore"

	"github.com/stretchr/testify/require"
)

// storedResource is the durable state of a custom resource that holds one branch prepared.
type storedResource struct {
	Transaction string            `json:"transaction"`
	XID         string            `json:"xid"`
	Metadata    map[string]string `json:"metadata"`
}

// A resourceCrash says where the decision to commit the prepared branch is recorded.
type resourceCrash string

const (
	inLastResource resourceCrash = "resource-decided"
	inServers      resourceCrash = "resource-chosen"
	inMetadata     resourceCrash = "resource-heuristic"
)

// TestRecoversResourcesOfEarlierVersions is TestRecoversBranchesOfEarlierVersions for the metadata
// of custom resources. Its cases need each kind of entry.
func TestRecoversResourcesOfEarlierVersions(t *testing.T) {
	t.Parallel()
	cases := []resourceCrash{inLastResource, inServers, inMetadata}
	for turn, c := range cases {
		name := string(c)
		if *store != "" {
			t.Run("store/"+name, func(t *testing.T) {
				c.store(t, filepath.Join("testdata/stored", *store, name))
			})
		}
		for _, dir := range storedCases(t, name, turn, len(cases)) {
			t.Run(filepath.Base(filepath.Dir(dir))+"/"+name, func(t *testing.T) {
				t.Parallel()
				c.recover(t, dir)
			})
		}
	}
}

// storedShop returns a shop whose servers have not started, and its PostgreSQL.
func storedShop(t *testing.T) (*shop, *testdb.Server) {
	s := newShop(t, withoutServers(t))
	s.cluster.name = "shop"
	return s, database(t, testdb.PostgreSQL, "1")
}

func (c resourceCrash) recover(t *testing.T, dir string) {
	s, pg := storedShop(t)
	script, err := os.ReadFile(filepath.Join(dir, "postgresql.sql"))
	require.NoError(t, err)
	require.NoError(t, pg.RunScript(script))
	if c == inServers {
		require.NoError(t, os.CopyFS(s.cluster.data, os.DirFS(filepath.Join(dir, "servers"))))
		s.cluster.startAll()
	} else { // so that the test does the same on every day
		require.NoError(t, pg.RunScript([]byte("update paxoscommit.source set begun = now()")))
	}
	kv, stored := loadResource(t, filepath.Join(dir, "resource.json"))

	_, err = Open(limited(t), Config{Cluster: "shop", Databases: []Database{NewResource(3, kv)}})
	require.ErrorContains(t, err, "the store is resource 1", "the registration counts")

	client := s.open(kv, recoversSoon)
	registrations, err := kv.ListMetadata(t.Context(), clusterPrefix)
	require.NoError(t, err)
	require.Subset(t, stored.Metadata, registrations, "Open recognizes its cluster and servers")
	if c == inMetadata {
		rollBack := func(Doubt) (bool, error) { return false, nil }
		require.NoError(t, client.Finish(limited(t), stored.Transaction, rollBack),
			"the first operator's decision holds")
	}
	s.requireRecovered(kv)
	if c == inLastResource {
		require.NoError(t, client.collector.deleteExpired(limited(t), 2, -time.Hour, 1000, func() {}))
		require.ErrorIs(t, client.Outcome(limited(t), stored.Transaction), ErrForgotten,
			"garbage collection recognizes the store's ID and marker")
	}
	require.NoError(t, client.Close(limited(t)))
	require.NoError(t, s.open(kv).sell(limited(t)))
}

func loadResource(t *testing.T, file string) (kv *memstore.Store, stored storedResource) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &stored))
	kv = memstore.New()
	for key, value := range stored.Metadata {
		_, err = kv.AddMetadata(t.Context(), key, value)
		require.NoError(t, err)
	}
	branch, err := kv.Begin(t.Context(), stored.XID)
	require.NoError(t, err)
	require.NoError(t, branch.Put("book", "sold"))
	require.NoError(t, branch.Prepare(t.Context()))
	return kv, stored
}

// store crashes a service of this version, and writes what it leaves into dir.
func (c resourceCrash) store(t *testing.T, dir string) {
	require.NoDirExists(t, dir, "stored data is never replaced")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	s, pg := storedShop(t)
	if c == inServers {
		s.cluster.startAll()
	}
	kv, id := s.crashAfterCommitPoint()
	switch c {
	case inLastResource:
	case inServers:
		s.cluster.stopAll()
		require.NoError(t, os.CopyFS(filepath.Join(dir, "servers"), os.DirFS(s.cluster.data)))
	case inMetadata:
		const loseDecisions = "truncate paxoscommit.source, paxoscommit.decision cascade"
		require.NoError(t, pg.RunScript([]byte(loseDecisions)))
		kv.Fail("CommitPrepared", errStoreDown)
		commit := func(Doubt) (bool, error) { return true, nil }
		require.ErrorIs(t, s.open(kv, recoversSoon).Finish(limited(t), id, commit), errStoreDown)
		require.NoError(t, pg.RunScript([]byte(loseDecisions)))
	}
	script, err := pg.Dump("paxoscommit")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "postgresql.sql"), script, 0o666))
	metadata, err := kv.ListMetadata(t.Context(), "")
	require.NoError(t, err)
	text, err := json.MarshalIndent(storedResource{id, xidsIn(t, kv)[0], metadata}, "", "  ")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "resource.json"), append(text, '\n'), 0o666))
}
