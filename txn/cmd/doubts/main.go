// Command doubts lists in-doubt transactions and resolves them. It is "paxoscommit-ops doubts" as a
// standalone program.
package main

import (
	"os"

	"paxoscommit/internal/cli"
	"paxoscommit/txn/cmd/internal/doubtscmd"
)

func main() {
	ctx, stop := cli.SignalContext()
	code := doubtscmd.Run(ctx, "doubts", os.Args[1:], os.Stdin, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}
