package txn

import (
	"sync/atomic"
	"testing"

	"paxoscommit/txn/internal/rm"

	"github.com/stretchr/testify/require"
)

type closeCounter struct {
	*quick
	closes atomic.Int64
}

func (d *closeCounter) manager() rm.Manager { return d }

func (d *closeCounter) Close() { d.closes.Add(1) }

// After a Close that returned nil, another client may be using the database.
func TestRepeatedCloseReleasesDatabasesOnce(t *testing.T) {
	t.Parallel()
	db := &closeCounter{quick: &quick{n: 1}}
	client := newCluster(t).open(longTimeouts, db)
	require.NoError(t, client.Close(limited(t)))
	require.NoError(t, client.Close(limited(t)))
	require.EqualValues(t, 1, db.closes.Load())
}
