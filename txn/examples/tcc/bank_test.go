//go:build unix

package tcc

import (
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

var (
	bankTime = flag.Duration("bank-time", 0, "minimum duration of TestBank's faults in each mode")
	bankSeed = flag.Uint64("bank-seed", 1, "seed of TestBank's transfers and faults")
)

// TestBank transfers money between two services, with two processes each. It kills them in turn,
// while the network loses, delays and duplicates requests.
func TestBank(t *testing.T) {
	inBothModes(t, func(t *testing.T, servers []string) {
		ours := newDatabase(t, postgresURL, bankSchema)
		theirs := newDatabase(t, postgresURL, Schema+bankSchema)
		random := rand.New(rand.NewPCG(*bankSeed, 0))
		seen := &events{ids: map[string][]string{}}
		proxy := &balancer{seen: seen, random: rand.New(rand.NewPCG(*bankSeed, 1))}
		bank := connect[entry](t, "teller", theirs, network(proxy.serve))
		caller := replica{
			Database: ours.Config().ConnString(), BankURL: bank.URL, StoreID: bank.StoreID,
			Servers: servers, Workers: 6,
		}
		replicas := []replica{caller, caller}
		for range 2 {
			l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			require.NoError(t, err)
			file, err := l.File()
			require.NoError(t, err)
			t.Cleanup(func() { _ = errors.Join(file.Close(), l.Close()) })
			proxy.replicas = append(proxy.replicas, "http://teller@"+l.Addr().String())
			replicas = append(replicas, replica{Database: theirs.Config().ConnString(), listener: file})
		}
		var kill []func()
		for _, r := range replicas {
			kill = append(kill, r.start(t, seen, random.Uint64()))
		}
		await(t, "the callers start without the participant", func() bool {
			return len(seen.get("opened")) == 2
		})
		proxy.isUp.Store(true)

		proxy.isFaulty.Store(true)
		for end := time.Now().Add(*bankTime); len(seen.get("kill")) == 0 || time.Now().Before(end); {
			for i, r := range replicas {
				goal := len(seen.get("committed")) + 10 + random.IntN(40)
				await(t, "transfers commit", func() bool { return len(seen.get("committed")) >= goal })
				kill[i]()
				seen.add("kill", "")
				kill[i] = r.start(t, seen, random.Uint64())
			}
		}
		await(t, "every fault has happened", proxy.hasInjectedEveryFault)
		await(t, "a transfer is refused", func() bool { return len(seen.get("refused")) > 0 })
		proxy.isFaulty.Store(false)

		kill[0]()
		kill[1]()
		caller.Workers = 0
		caller.start(t, seen, 0)
		awaitRecovery(t, ours, theirs, proxy)
		checkBooks(t, ours, theirs, seen)
		seen.mu.Lock()
		defer seen.mu.Unlock()
		for _, kind := range slices.Sorted(maps.Keys(seen.ids)) {
			t.Logf("%6d %s", len(seen.ids[kind]), kind)
		}
	})
}

// awaitRecovery waits until no branch is in doubt. It leaves the proxy down, because a killed
// caller's last try may still wait in a socket.
func awaitRecovery(t *testing.T, ours, theirs *pgxpool.Pool, proxy *balancer) {
	isSettled := func() bool {
		return proxy.inFlight.Load() == 0 &&
			query[int](t, theirs, "select count(*) from tcc_branch where state = 'tried'") == 0 &&
			query[int](t, ours, `select count(*) from pg_prepared_xacts
				where database = current_database()`) == 0
	}
	await(t, "recovery ends", func() bool {
		proxy.isUp.Store(true)
		if !isSettled() {
			return false
		}
		proxy.isUp.Store(false)
		return isSettled()
	})
}

func checkBooks(t *testing.T, ours, theirs *pgxpool.Pool, seen *events) {
	entries, total := map[string]int{}, 0
	for _, pool := range []*pgxpool.Pool{ours, theirs} {
		total += query[int](t, pool, "select sum(balance) from account")
		for _, id := range query[[]string](t, pool, "select array_agg(transfer) from ledger") {
			entries[id]++
		}
	}
	for id, n := range entries {
		require.Equal(t, 2, n, "transfer %s is applied in part, or twice", id)
	}
	for result, want := range map[string]int{"committed": 2, "refused": 0, "failed": 0} {
		for _, id := range seen.get(result) {
			require.Equal(t, want, entries[id], "entries of the %s transfer %s", result, id)
		}
	}
	require.Equal(t, 2*100*100, total)
	for _, wrong := range []string{
		"account where held <> 0", "account where balance < 0",
		"tcc_branch where state in ('lost', 'split')",
	} {
		require.Zero(t, query[int](t, theirs, "select count(*) from "+wrong), wrong)
	}
}
