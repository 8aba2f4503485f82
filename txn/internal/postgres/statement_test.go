package postgres

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIsWrite(t *testing.T) {
	t.Parallel()
	for query, want := range map[string]bool{
		"UPDATE\nt set n = 1":                true,
		"-- name: Add :one\ninsert into t":   true,
		"--a\r\n  --b\rdelete from t":        true,
		"/* a /* nested */ -- */ merge into": true,
		`update"t" set n = 1`:                true,
		"-- update\nselect 1":                false,
		"/* /* */ update */ select 1":        false,
		"with w as (update t) select 1":      false,
		"delete_candidates":                  false,
		"update2":                            false,
		"delete":                             true,
		"(delete)":                           false,
		"*//*delete":                         false,
		"--\ndelete":                         true,
		"updates":                            false,
		"-- update":                          false,
		"/* update":                          false,
		"":                                   false,
	} {
		require.Equal(t, want, isWrite(query), "%q", query)
	}
}
