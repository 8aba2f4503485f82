package main

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/testdb"
)

// The manual's table must match these servers. Their versions may differ.
func TestTableInDocs(t *testing.T) {
	rows, err := table(t.Context(), 1)
	if testing.Short() && errors.Is(err, testdb.ErrMissing) {
		t.Skip(err)
	}
	require.NoError(t, err)
	require.Len(t, rows, 14)
	for _, page := range []string{"../../docs/testing/isolation.md", "../../README.md"} {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		documented := map[string]string{} // By database and requested level.
		for line := range strings.Lines(string(text)) {
			if cells := strings.Split(line, " | "); len(cells) == 5 {
				documented[cells[0]+cells[2]] = strings.Join(cells[3:], " | ")
			}
		}
		if strings.HasSuffix(page, "README.md") && documented["| MariaDBrepeatable read"] == "" {
			continue // It has no such table.
		}
		for _, r := range rows {
			cells := strings.Split(r.cells()+"\n", " | ")
			if want, ok := documented[cells[0]+cells[2]]; ok || strings.HasSuffix(page, "isolation.md") {
				require.Equal(t, strings.Join(cells[3:], " | "), want, "%s: %s", page, r.cells())
			}
		}
	}
}
