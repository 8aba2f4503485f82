//go:build unix

package server

import (
	"context"
	"encoding/json"
	"path/filepath"
	"regexp"
	"testing"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/wal"

	"github.com/stretchr/testify/require"
)

// TestDatabaseBindingSurvivesRestart while a server is restarted and no service is there. The error has the
// command with which another database takes a number over.
func TestDatabaseBindingSurvivesRestart(t *testing.T) {
	t.Parallel()
	all := start(t)
	connect(t, all, nil)
	greet := func(name, bits string) error { // each time as the only service
		all[0].kill()
		all[0].start()
		all[0].awaitLog("msg=ready")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		s := newClient()
		s.Databases = map[uint8]string{1: name}
		if bits != "" {
			s.Bits = map[uint8]string{1: bits}
		}
		return s.dial(ctx, all[0], nil)
	}
	require.NoError(t, greet("old", "3f"))
	err := greet("new", "a5")
	require.ErrorIs(t, err, link.ErrRefused)
	require.ErrorContains(t, err, "number 1 belongs to another database: old with the bits 3f, and "+
		"this is new with the bits a5")
	require.NoError(t, greet("new", ""), "a service of an older version")
	command := regexp.MustCompile(`set bits = '(.*)'`).FindStringSubmatch(err.Error())
	require.NotNil(t, command)
	require.NoError(t, greet("new", command[1]))
	require.ErrorContains(t, greet("old", "3f"), "number 1 belongs to another database: new")
	require.NoError(t, greet("new", command[1]))
	require.NoError(t, greet("new", "a5"), "the row has come back without what it replaced")

	// Versions that know nothing of databases read the other notes.
	all[0].kill()
	type note struct {
		Server int
		Folder string
		Began  bool
	}
	var notes []note
	log, err := wal.Open(filepath.Join(all[0].setup.Data, "servers"), "folders, format 1, shop/1 of 3",
		func(text []byte) error {
			var n note
			err := json.Unmarshal(text, &n)
			if n.Folder != "" || n.Began {
				notes = append(notes, n)
			}
			return err
		})
	require.NoError(t, err)
	require.NoError(t, log.Close())
	require.Len(t, notes, 4, "three folders, and that this server takes part")
}
