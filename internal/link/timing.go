package link

import (
	"context"
	"time"
)

// The supported delays (docs/operations/deploy.md). A cluster makes progress if every operation of
// these kinds always takes this long, so a timeout that cancels work either exceeds them or adapts.
//
// These are all timeouts of the servers and their connections, and what follows if the operation
// always takes longer:
//
//   - The name lookup and the TCP handshake get 15 s together, and each address gets 2 s; the next
//     one is tried after 300 ms. The TLS handshake gets 3 s, and so does silence on a connection,
//     because heartbeats wait for no sync. The server then counts as unreachable.
//   - Sending a frame gets 3 s, and 1 s for each 100 kB. The connection then closes, and its
//     messages are retransmitted. The pause before a reconnection grows from 50 ms to 1 s.
//   - A response gets a minute while the server sends heartbeats. The request is then retried.
//   - A ballot's timeout adapts: see docs/internals/membership.md#timeouts.
//   - An operator's lookup of an outcome gets 50 s, or 2 s if it needs the server's own stalled
//     disk or a server that is down. The result is then unknown, and the next lookup keeps the
//     ballot's backoff.
//   - A registration of ID ranges waits until a majority has accepted it, or each peer has
//     responded or timed out. Without a majority, new clients are rejected with the first error.
//   - The fetch of a client's ID range, becoming a voter, and a connection for catch-up get up to 1
//     s. The work continues, and a retry finds it done.
//   - The event loop gets 2 s for a status. The server then reports that it is not ready, and keeps
//     working.
//   - A disk operation that stalls makes the server not ready, and finally exit: see
//     docs/operations/monitor.md#slow-and-stalled-disks.
const (
	MaxSync      = 5 * time.Second
	MaxLookup    = 5 * time.Second
	MaxRoundTrip = time.Second
)

// ConnectTimeout bounds the TCP handshake with one address. It is apart from the name lookup, so
// that patience with a slow resolver does not delay the detection of a dead host.
const ConnectTimeout = 2 * MaxRoundTrip

// ResponseTimeout bounds a request while the server sends heartbeats. A request can need a ballot,
// or wait behind the syncs that other requests cause. A silent server fails within seconds.
const ResponseTimeout = 12 * MaxSync

const (
	dialTimeout   = 3 * MaxLookup          // for the lookup and all addresses
	fallbackDelay = 300 * time.Millisecond // until the next address is tried too, as in net.Dialer
	minBandwidth  = 100_000                // bytes per second, for the timeout of a write
)

const (
	minBackoff = 50 * time.Millisecond
	maxBackoff = time.Second
)

// Backoff spaces the attempts to reach a server. It grows slowly, so that it prolongs an outage by
// only a fraction. The zero value is the state after a success.
type Backoff struct{ last time.Duration }

// Next returns the time until the next attempt.
func (b *Backoff) Next() time.Duration {
	b.last = min(max(b.last+b.last/4, minBackoff), maxBackoff)
	return b.last
}

// Wait waits until the next attempt is due, or ctx is done.
func (b *Backoff) Wait(ctx context.Context) {
	select {
	case <-time.After(b.Next()):
	case <-ctx.Done():
	}
}
