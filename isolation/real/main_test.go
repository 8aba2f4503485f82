package main

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"paxoscommit/internal/testdb"
	"paxoscommit/isolation"
)

// hangsUp returns the address of a server that closes each connection at once.
func hangsUp(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			c.Close()
		}
	}()
	return l.Addr().String()
}

func TestCommand(t *testing.T) {
	dir := t.TempDir()
	file, picture := filepath.Join(dir, "shop?#%20.db"), filepath.Join(dir, "x.svg")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	db, err := open(file)
	require.NoError(t, err)
	_, err = db.Exec("PRAGMA journal_mode=WAL") // It is quicker.
	require.NoError(t, errors.Join(err, db.Close()))
	for _, c := range []struct {
		code int
		says string
		args []string
	}{
		{0, "no anomaly to draw", []string{"--level", "serializable", "--svg", picture, file}},
		{exitUsage, `unknown level "best": want read uncommitted`, []string{"--level", "best", file}},
		{exitUsage, "--svg needs --level", []string{"--svg", picture, file}},
		{exitUsage, "want one DATABASE", nil},
		{exitUsage, "no driver for oracle://", []string{"oracle://x"}},
		{exitUsage, "no such file", []string{filepath.Join(dir, "none.db")}},
		{exitUsage, "failed to connect", []string{"postgres://" + hangsUp(t) + "/x?sslmode=disable"}},
	} {
		var out, problems bytes.Buffer
		require.Equal(t, c.code, run(t.Context(), c.args, &out, &problems), "%v %s", c.args, &problems)
		require.Contains(t, out.String()+problems.String(), c.says)
	}
	files, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, files, 1, "it tests the file that it was given, and leaves nothing beside it")
}

// MariaDB loses updates at repeatable read.
func TestFailedPictureDoesNotHideViolation(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a server")
	}
	picture := filepath.Join(t.TempDir(), "missing", "x.svg")
	args := []string{"--level", "repeatable read", "--svg", picture, start(t, testdb.MariaDB).URL()}
	var out bytes.Buffer
	require.Equal(t, exitWeak, run(t.Context(), args, &out, &out), &out)
	require.Contains(t, out.String(), "x.svg: no such file")
}

// A careless database writes at once, and its transactions see each other's writes.
type careless struct{ sync.Map }

func (c *careless) Begin(context.Context) (isolation.Txn, error) { return c, nil }
func (c *careless) Commit(context.Context) error                 { return nil }
func (c *careless) Rollback(context.Context) error               { return nil }

func (c *careless) Read(_ context.Context, key int) (int64, error) {
	v, _ := c.Load(key)
	n, _ := v.(int64)
	return n, nil
}

func (c *careless) Write(_ context.Context, key int, value int64) error {
	c.Store(key, value)
	return nil
}

func TestExistingSVGIsKept(t *testing.T) {
	t.Chdir(t.TempDir())
	var first []byte
	for says := range 2 {
		report, err := isolation.MeasureStore(t.Context(), new(careless), few)
		require.NoError(t, err)
		var out bytes.Buffer
		require.NoError(t, drawInto("x.svg", report, &out))
		require.Equal(t, says, strings.Count(out.String(), "moved the existing picture to x-2.svg\n"))
		if says == 0 {
			first, err = os.ReadFile("x.svg")
			require.NoError(t, err)
		}
	}
	earlier, err := os.ReadFile("x-2.svg")
	require.NoError(t, err)
	require.Equal(t, first, earlier)
}

// Each address is rejected before anything connects.
func TestMalformedAddressHidesPassword(t *testing.T) {
	for _, address := range []string{
		"postgres://app:x@hush?x@db/shop", "postgres://app:hush%@db/shop", "mysql://app:hush%@db/shop",
		"mysql://app:1/hush@db/shop", "app:hush/x@tcp(db:3306)", "app:hush://x@tcp(db:3306)",
		"app:hush@db/shop", "host=db password=hush",
	} {
		var out bytes.Buffer
		require.Equal(t, exitUsage, run(t.Context(), []string{address}, &out, &out), address)
		require.NotContains(t, out.String(), "hush")
	}
}
