package txn

import (
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"paxoscommit/internal/subprocess"
	"paxoscommit/txn/internal/mysql"

	"github.com/stretchr/testify/require"
)

var perconaTool = flag.String("percona", "", "test the manual's plugin with this program")

// TestPerconaPluginKeepsOrphansWrites runs pt-online-schema-change beside an orphan, which commits
// as late as the tool allows. Its row must survive with the manual's plugin, and only then.
func TestPerconaPluginKeepsOrphansWrites(t *testing.T) {
	if *perconaTool == "" {
		t.Skip(".ci/run migrations runs it")
	}
	plugin := filepath.Join(t.TempDir(), "wait.pl")
	require.NoError(t, os.WriteFile(plugin, []byte(manualsCode(t, "perl")), 0o600))
	a := newAccount(t, 1, "mysql")
	version := versionOf(t, a.subject)
	t.Log(version)
	require.Contains(t, version, os.Getenv("REQUIRE_VERSION"))
	for _, shape := range []string{"", "partition by hash (id) partitions 2"} {
		require.Equal(t, "101", rowsAfterPerconaCopy(t, a, shape, "--plugin", plugin), shape)
		require.Equal(t, "100", rowsAfterPerconaCopy(t, a, shape), "without the plugin: %s", shape)
	}
}

// rowsAfterPerconaCopy changes a table of 100 rows, to which an orphan adds one.
func rowsAfterPerconaCopy(t *testing.T, a *account, shape string, options ...string) string {
	a.admin(t, "create database large", "create table large.t (id int primary key) "+shape,
		"insert into large.t select seq from large.seq_1_to_100", "analyze table large.t")
	_, err := a.scriptPool(t).ExecContext(limited(t),
		"xa start 'o'; insert into large.t values (1001); xa end 'o'; xa prepare 'o'")
	require.NoError(t, err)

	const listings = "(select variable_value from information_schema.global_status " +
		"where variable_name = 'COM_XA_RECOVER')"
	// The plugin waits by polling XA RECOVER, and the tool itself for a lock.
	waitsSQL := "select " + listings + " >= 4 + " + a.value(t, "select "+listings) +
		" or exists (select 1 from information_schema.innodb_trx where trx_state = 'LOCK WAIT')"
	exited := startPerconaCopy(t, a, options)
	require.Eventually(t, func() (isWaiting bool) {
		return len(exited) > 0 || (a.direct.QueryRow(waitsSQL).Scan(&isWaiting) == nil && isWaiting)
	}, changeTimeout, mysql.DetachDelay)
	a.admin(t, "xa commit 'o'")
	require.NoError(t, wait(t, "the tool", exited))
	rows := a.value(t, "select count(*) from large.t where added is null")
	a.admin(t, "drop database large")
	return rows
}

func startPerconaCopy(t *testing.T, a *account, options []string) chan error {
	host, port, err := net.SplitHostPort(a.server.Address())
	require.NoError(t, err)
	cmd := subprocess.Command(*perconaTool, append(options,
		"--no-version-check", "--recursion-method=none", // so that it contacts no other host
		"--set-vars=innodb_lock_wait_timeout=600", "--chunk-size=10", "--execute",
		"--alter=add added int", fmt.Sprintf("h=%s,P=%s,u=root,D=large,t=t", host, port))...)
	var output logs
	cmd.Stdout, cmd.Stderr = &output, &output
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited
		if t.Failed() {
			t.Log(&output)
		}
	})
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	return exited
}
