//go:build unix

package tcc

import (
	"context"
	"sync"
	"testing"

	"paxoscommit/txn/txntest"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

type put struct{ Key, Value string }

// testStore adds what the conformance suite needs.
type testStore struct {
	*Client[put]
	pool *pgxpool.Pool
}

func (s testStore) Write(_ context.Context, b *Branch[put], key, value string) error {
	return b.Add(put{key, value})
}

func (s testStore) Read(ctx context.Context, key string) (value string, err error) {
	err = s.pool.QueryRow(ctx, "select coalesce(max(v), '') from kv where k = $1", key).Scan(&value)
	return value, err
}

func (s testStore) Restart(context.Context) error {
	s.pool.Reset() // a Service has no other state
	return nil
}

// The suite alone accepts a service without a fence. So this network delivers each earlier try
// again before each Recover.
func TestConformance(t *testing.T) {
	pool := newDatabase(t, postgresURL, Schema+"create table kv (k text unique, v text)")
	service := &Service[put]{Pool: pool, Caller: userName, Try: doNothing[put], Cancel: doNothing[put]}
	service.Confirm = func(ctx context.Context, tx pgx.Tx, ops []put) error {
		var batch pgx.Batch
		for _, op := range ops {
			batch.Queue("insert into kv values ($1, $2) on conflict (k) do update set v = $2",
				op.Key, op.Value)
		}
		return tx.SendBatch(ctx, &batch).Close()
	}
	txntest.CheckResourceManager(t, func(t *testing.T) txntest.Store[*Branch[put]] {
		execute(t, pool, "truncate kv, tcc_branch, tcc_metadata")
		var tries sync.Map
		repeating := network(func(body []byte) []byte {
			switch parseRequest(body).Method {
			case try, tryAndConfirm:
				tries.Store(string(body), body)
			case listTried:
				for _, old := range tries.Range {
					deliver(service, old.([]byte))
				}
			default:
			}
			return deliver(service, body)
		})
		return testStore{connect[put](t, "teller", pool, repeating), pool}
	})
}
