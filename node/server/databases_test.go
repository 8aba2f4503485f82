//go:build unix

package server

import (
	"context"
	"encoding/json"
	"path/filepath"
	"regexp"
	"testing"

	"paxoscommit/core"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/wal"

	"github.com/stretchr/testify/require"
)

// The binding holds while no client is connected (M11). The error has the statement with which
// another database takes over the number.
func TestDatabaseBindingSurvivesRestart(t *testing.T) {
	t.Parallel()
	all := start(t)
	connect(t, all)
	greet := func(name, bits string) error { // each time as the only client
		all[0].kill()
		all[0].start()
		all[0].awaitLog("msg=ready")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := newClient()
		s.Databases = map[uint8]string{1: name}
		if bits != "" {
			s.DatabaseIDs = map[uint8]string{1: bits}
		}
		return s.dial(ctx, all[0])
	}
	require.NoError(t, greet("old", "3f"))
	err := greet("new", "a5")
	require.ErrorIs(t, err, link.ErrRefused)
	require.ErrorContains(t, err, "number 1 belongs to another database: old with ID 3f, "+
		"not new with ID a5")
	require.NoError(t, greet("new", ""), "a client that does not know the ID")
	command := regexp.MustCompile(`set bits = '(.*)'`).FindStringSubmatch(err.Error())
	require.NotNil(t, command)
	require.NoError(t, greet("new", command[1]))
	require.ErrorContains(t, greet("old", "3f"), "number 1 belongs to another database: new")
	require.NoError(t, greet("new", command[1]))
	require.NoError(t, greet("new", "a5"), "the row was restored without the replaced ID")

	// Versions that do not track databases still read the other records.
	all[0].kill()
	type record struct {
		Server  int
		StoreID string `json:"folder"`
		Began   bool
	}
	var records []record
	log, err := wal.Open(filepath.Join(all[0].setup.Data, "servers"), "folders, format 1, shop/1 of 3",
		func(text []byte) error {
			var n record
			err := json.Unmarshal(text, &n)
			if n.StoreID != "" || n.Began {
				records = append(records, n)
			}
			return err
		})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	require.Len(t, records, 4, "three store IDs, and the join record")
}

func TestServerLogsRetirement(t *testing.T) {
	t.Parallel()
	all := start(t)
	connect(t, all)
	using, retiring := newClient(), newClient()
	using.DatabaseIDs, retiring.Retired = map[uint8]string{1: "3f"}, core.SetOf(1)
	require.NoError(t, using.dial(t.Context(), all[0]))
	require.NoError(t, retiring.dial(t.Context(), all[0]))
	all[0].awaitLog("a client retires a database")
}
