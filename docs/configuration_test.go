package docs_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const configurationIntro = "# Configuration reference\n\n" +
	"This page lists the fields of the two configuration structs. It is generated from their doc " +
	"comments with\n`make generate`. The settings of the " +
	"databases are in [Required settings](../transactions/settings.md),\n" +
	"and the flags of `paxoscommit serve` in the [command reference](cli.md).\n"

func TestConfigurationReferenceIsCurrent(t *testing.T) {
	want := configurationIntro +
		"\n## txn.Config\n\nA service passes it to `txn.Open`.\n" + configTable(t, "../txn") +
		"\n## server.Config\n\nA program that embeds a Paxos Commit server passes it to " +
		"`server.Run`.\n" + configTable(t, "../node/server")
	const page = "reference/configuration.md"
	if *update {
		require.NoError(t, os.WriteFile(page, []byte(want), 0o666))
	}
	got, err := os.ReadFile(page)
	require.NoError(t, err)
	require.Equal(t, want, string(got),
		"regenerate it with: make generate")
}

// configTable returns a Markdown table of the exported fields of a package's type Config.
func configTable(t *testing.T, dir string) string {
	t.Helper()
	table := "\n| field | type | description |\n| --- | --- | --- |\n"
	for _, field := range configFields(t, dir) {
		for _, name := range field.Names {
			if !name.IsExported() {
				continue
			}
			doc := strings.Join(strings.Fields(field.Doc.Text()+field.Comment.Text()), " ")
			require.NotEmpty(t, doc, "%s: Config.%s has no comment", dir, name)
			table += fmt.Sprintf("| `%s` | `%s` | %s |\n", name, types.ExprString(field.Type),
				strings.ReplaceAll(doc, "|", `\|`))
		}
	}
	return table
}

func configFields(t *testing.T, dir string) (fields []*ast.Field) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	require.NoError(t, err)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		require.NoError(t, err)
		ast.Inspect(file, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == "Config" {
				fields = spec.Type.(*ast.StructType).Fields.List
			}
			return true
		})
	}
	require.NotEmpty(t, fields, "%s has no type Config", dir)
	return fields
}
