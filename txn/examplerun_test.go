//go:build unix

package txn_test

import (
	"database/sql"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"paxoscommit/txn/txntest"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"
)

// TestExamples runs the examples that need databases, in a child process whose output it can read.
func TestExamples(t *testing.T) {
	const childVariable = "TXN_TEST_EXAMPLE"
	if name := os.Getenv(childVariable); name != "" {
		map[string]func(){
			"Example": Example, "ExampleClient_Begin": ExampleClient_Begin, "ExampleHook": ExampleHook,
			"ExampleClient_Run": ExampleClient_Run, "ExampleTx_Finally": ExampleTx_Finally,
			"ExampleNewResource": ExampleNewResource, "ExampleClient_View": ExampleClient_View,
		}[name]()
		return
	}
	if testing.Short() {
		t.Skip("starts PostgreSQL and MariaDB with their default durability")
	}
	t.Parallel()
	ordersURL, stockDSN := txntest.PostgreSQL(t), txntest.MariaDB(t)
	create := func(driver, dsn, table string) *sql.DB {
		db, err := sql.Open(driver, dsn)
		require.NoError(t, err)
		t.Cleanup(func() { db.Close() })
		_, err = db.Exec("create table " + table)
		require.NoError(t, err)
		return db
	}
	orders := create("pgx", ordersURL, "orders (item text)")
	stock := create("mysql", stockDSN, "stock as select 'book' as item, 10 as n")

	source, err := os.ReadFile("example_test.go")
	require.NoError(t, err)
	examples := regexp.MustCompile(`(?s)\nfunc (Example\w*)\(.*?// (Prints|Output):(.*?)\n}\n`)
	for _, m := range examples.FindAllStringSubmatch(string(source), -1) {
		if m[2] == "Output" {
			continue
		}
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestExamples$")
		child.Env = append(os.Environ(), childVariable+"="+m[1], "ORDERS_URL="+ordersURL,
			"STOCK_DSN="+stockDSN)
		child.Stderr = t.Output()
		out, err := child.Output()
		require.NoError(t, err, "%s: %s", m[1], out)
		printed, _, _ := strings.Cut(string(out), "\nPASS\n")
		require.Equal(t, strings.TrimSpace(strings.ReplaceAll(m[3], "\t// ", "")), printed, m[1])
	}
	var ordered, left int
	require.NoError(t, orders.QueryRow("select count(*) from orders").Scan(&ordered))
	require.NoError(t, stock.QueryRow("select n from stock").Scan(&left))
	require.Equal(t, []int{5, 7}, []int{ordered, left})
}
