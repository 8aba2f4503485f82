// Command doubts lists in-doubt transactions and resolves them. It is "paxoscommit-ops doubts" as a
// standalone program.
package main

import (
	"os"

	"paxoscommit/internal/cli"
	"paxoscommit/txn/cmd/internal/doubtscmd"
)

func main() {
	root := cli.Standalone(doubtscmd.New())
	os.Exit(cli.ExecuteRejectingPasswords(root, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
