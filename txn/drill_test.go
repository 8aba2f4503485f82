package txn

import (
	"flag"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxoscommit/internal/slowtest"
	"paxoscommit/internal/testdb"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var drillMySQL = flag.String("drill", "", "run the nightly drills, with this directory's mysqld")

// TestIncidentDrill: on the configuration that the check command prescribes, commits resume after
// each incident without an operator, and no transfer is split.
func TestIncidentDrill(t *testing.T) {
	if text := os.Getenv(drillVariable); text != "" {
		runDrillService(text)
		return
	}
	if *drillMySQL == "" {
		t.Skip(".ci/run drill runs it")
	}
	require.FileExists(t, filepath.Join(*drillMySQL, "mysqld"))
	slowtest.ReadsTree()
	ops := filepath.Join(t.TempDir(), "ops")
	out, err := exec.Command("go", "build", "-o", ops, "./cmd/paxoscommit-ops").CombinedOutput()
	require.NoError(t, err, "%s", out)
	forRoles(t, []string{"PostgreSQL", "MariaDB", "MySQL"}, func(t *testing.T, product, role string) {
		if product == "MySQL" {
			t.Setenv("SERVERS_PATH", *drillMySQL)
		}
		partner := adopt(t, testdb.PostgreSQL,
			startCopy(t, testdb.PostgreSQL, testdb.PostgreSQL.Recommended()...))
		partner.exec(createLedger)
		set := newReplicaSet(t, product)
		set.applyRemedies(ops, partner.URL())

		c, urls := withoutServers(t), []string{set.url(), partner.URL()}
		switch role {
		case lastResource:
			slices.Reverse(urls)
		case withServers:
			c.logger = slog.New(slog.DiscardHandler)
			c.startAll()
		}
		service := startDrillService(t, drillConfig{c.name, c.addrs, urls})
		runIncidents(t, set, service)
		requireNoSplit(t, service, set.primary, partner)
	})
}

func runIncidents(t *testing.T, set *replicaSet, service *drillService) {
	const outage = 20 * time.Second // several timeouts of each kind
	service.awaitCommits("the start")
	for _, restarts := range []int{0, 3} { // a failing health check may restart the service meanwhile
		require.NoError(t, set.replica.Shutdown())
		time.Sleep(outage / 2) // the last results arrive
		before := len(service.printed("committed"))
		for range restarts {
			service.restart()
			time.Sleep(outage / 2)
		}
		time.Sleep(outage / 2)
		service.awaitFailure()
		require.LessOrEqual(t, len(service.printed("committed"))-before, 2*drillPool,
			"commits do not wait for the replica")
		t.Logf("the service has left %s sessions after %d restarts", set.sessions(), restarts)
		require.NoError(t, set.replica.Restart())
		service.awaitCommits("the replica's reboot")
	}
	service.restart()
	service.awaitCommits("the service's restart")
	set.failOver()
	service.awaitCommits("the promotion")
	service.stopLoad()
	for _, refusal := range service.printed("refused") {
		require.NotContains(t, refusal, "Config.IgnoreRules", "Strict has refused a restart")
		require.NotContains(t, refusal, "connections", "a connection limit has failed a restart")
	}
}

func requireNoSplit(t *testing.T, service *drillService, databases ...drillServer) {
	copies := map[string]int{}
	await(t, "recovery", func(c *assert.CollectT) {
		clear(copies)
		for _, s := range databases {
			xids, err := preparedIn(limited(t), s.kind, s.db)
			require.NoError(c, err)
			require.Empty(c, xids)
			ids, err := lastColumn(limited(t), s.db, "select id from shop.ledger")
			require.NoError(c, err)
			for _, id := range ids {
				copies[id]++
			}
		}
		for id, n := range copies {
			require.Len(c, databases, n, "transfer %s is split", id)
		}
	})
	for result, want := range map[string]int{"committed": len(databases), "aborted": 0} {
		for _, id := range service.printed(result) {
			require.Equal(t, want, copies[id], "transfer %s was reported as %s", id, result)
		}
	}
	t.Logf("%d transfers are in both databases; Open has failed %d times", len(copies),
		len(service.printed("refused")))
}
