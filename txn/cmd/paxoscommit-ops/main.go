// Command paxoscommit-ops is the program for operators. It runs and queries the servers of Paxos
// Commit mode, checks databases, resolves in-doubt transactions, and prints the schema of package
// txn. Unlike the command paxoscommit, it links no test tooling.
package main

import (
	"fmt"
	"io"
	"os"

	"paxoscommit/internal/cli"
	"paxoscommit/node/servercmd"
	"paxoscommit/txn/cmd/internal/checkcmd"
	"paxoscommit/txn/cmd/internal/doubtscmd"
	"paxoscommit/txn/schema"

	"github.com/spf13/cobra"
)

const examples = `  # List the in-doubt transactions of cluster shop.
  paxoscommit doubts --databases databases.txt --cluster shop
  # Start three servers for development.
  paxoscommit serve --dev`

func main() {
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	return cli.ExecuteRejectingPasswords(newRootCommand(), args, stdin, stdout, stderr)
}

func newRootCommand() *cobra.Command {
	return cli.NewRoot("paxoscommit-ops",
		"Operate distributed transactions over PostgreSQL, MySQL and MariaDB", examples,
		cli.Group{
			Title:    "Databases, in both commit modes:",
			Commands: []*cobra.Command{checkcmd.New(), doubtscmd.New(), newSchemaCommand()},
		},
		cli.Group{Title: "Servers, in Paxos Commit mode:", Commands: servercmd.Commands()})
}

const schemaHelp = `Prints the DDL of the schema paxoscommit, and the grants that services need.

txn.Open creates the schema itself if it has the privilege. Use this command for a migration tool,
or for a logical replication subscriber. Replace the user app in the grants with that of your
services.

DATABASE is postgresql, mysql or mariadb.

Exit codes: 0 done; 2 bad usage.
`

func newSchemaCommand() *cobra.Command {
	return &cobra.Command{
		Use:               "schema DATABASE",
		Short:             "Print the DDL of the tables that txn keeps in each database",
		Long:              schemaHelp,
		Example:           "  paxoscommit schema postgresql > paxoscommit.sql",
		Args:              cli.Args("one of postgresql, mysql and mariadb", 1, 1),
		ValidArgsFunction: cli.OneOf("postgresql", "mysql", "mariadb").Arg,
		RunE: func(cmd *cobra.Command, args []string) error {
			file, ok := map[string]string{
				"postgresql": "postgresql.sql", "mysql": "mysql.sql", "mariadb": "mysql.sql",
			}[args[0]]
			if !ok {
				return fmt.Errorf("unknown database %.40q: want postgresql, mysql or mariadb", args[0])
			}
			ddl, err := schema.Files.ReadFile(file)
			if err == nil {
				_, err = cmd.OutOrStdout().Write(ddl)
			}
			return err
		},
	}
}
