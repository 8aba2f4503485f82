package server

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
)

// Invariant M5: no two clients get the same ID range. A server picks ranges at random, and hands
// one out only after a majority has registered it as new. It keeps a pool of registered ranges, so
// that a client does not wait for this.

var errNoQuorum = errors.New("no quorum to allocate an ID range, and this server has none left: " +
	"start a majority of the servers")

// takeRange returns an ID range for a new client, or 0 if the server must allocate a legacy range.
// It discards pooled ranges that are older than a replacement.
func (s *server) takeRange(ctx context.Context) (uint32, error) {
	for late := time.After(2 * time.Second); ; { // the client times out after 3 seconds
		select {
		case idRange := <-s.rangePool:
			if s.members.Abstainers(idRange) == 0 {
				return idRange, nil
			}
		case <-s.useLegacyRange:
			return 0, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-late:
			return 0, errNoQuorum
		}
	}
}

// rangePoolSize is the number of new clients that a server can still accept after it has lost the
// quorum.
const rangePoolSize = 8

// fillRangePool allocates ranges for takeRange until ctx is done.
func (s *server) fillRangePool(ctx context.Context) {
	for ctx.Err() == nil {
		ranges, isOld, err := s.allocateRanges(ctx)
		if err != nil {
			s.stop(err)
			return
		}
		for _, idRange := range ranges {
			select {
			case s.rangePool <- idRange:
			case <-ctx.Done():
			}
		}
		var older chan<- struct{}
		wait := 50 * time.Millisecond
		switch {
		case ranges != nil:
			continue
		case isOld:
			older, wait = s.useLegacyRange, time.Second
		}
		select {
		case older <- struct{}{}:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// allocateRanges returns random ID ranges that a majority has registered as new. This server
// registers them last. If it returns none, isOld reports whether a peer ignored the request because
// its version is too old.
func (s *server) allocateRanges(ctx context.Context) (ranges []uint32, isOld bool, err error) {
	h := s.hello()
	h.StoreIDs = s.members.StoreIDs()
	var up []int
	for i := range s.peers {
		if s.peers[i].Up() && h.StoreIDs[i+1] != "" { // or Register could not detect a replacement
			up = append(up, i+1)
		}
	}
	missing := len(s.Servers) / 2
	if len(up) < missing {
		return nil, false, nil
	}
	// Send only the store IDs of the servers that are asked. If a server lost its disk while the
	// cluster was created, the others may know different IDs for it, and would reject every range.
	maps.DeleteFunc(h.StoreIDs, func(n int, _ string) bool {
		return n != s.ID && !slices.Contains(up, n)
	})
	random := s.Random
	if random == nil {
		random = rand.N[time.Duration]
	}
	for len(h.NewRanges) < rangePoolSize {
		idRange := 1 + uint32(random(1<<membership.RangeBits-1))
		if !slices.Contains(h.NewRanges, idRange) {
			h.NewRanges = append(h.NewRanges, idRange)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	answers := make(chan *link.Hello, len(up))
	for _, number := range up {
		go func() {
			answer, _ := s.dialer(number).Exchange(ctx, &h) // nil if it rejects them or is unreachable
			answers <- answer
		}()
	}
	for waiting := len(up); missing > 0; waiting-- { // a single server is its own majority
		if waiting == 0 {
			return nil, isOld, nil
		}
		switch answer := <-answers; {
		case answer == nil:
		case answer.NewRanges == nil:
			isOld = true
		default:
			missing--
		}
	}
	if err = s.members.Register(h.NewRanges, h.StoreIDs); errors.Is(err, membership.ErrConflict) {
		return nil, false, nil
	}
	return h.NewRanges, false, err
}

// copyRanges records a peer's store ID and all ID ranges that it knows. An older version sends
// none.
func (s *server) copyRanges(ctx context.Context, number int) error {
	h := s.hello()
	for h.From = 1; ctx.Err() == nil; {
		answer, err := s.dialer(number).Exchange(ctx, &h)
		if err != nil { // it has responded before, so retry
			select {
			case <-time.After(50 * time.Millisecond):
			case <-ctx.Done():
			}
			continue
		}
		// Record the store ID now. Otherwise this server could first connect to that peer's
		// replacement, and not recognize it as a replacement.
		if _, err := s.members.AddPeer(number, answer.StoreID); err != nil || len(answer.IDRanges) == 0 {
			return err
		}
		if err := s.members.AddRanges(answer.IDRanges); err != nil {
			return err
		}
		h.From += len(answer.IDRanges)
	}
	return nil
}

// requestRangeSync makes syncWithPeer fetch new ID ranges from all peers.
func (s *server) requestRangeSync() {
	for _, ask := range s.rangeSyncDue {
		select {
		case ask <- struct{}{}:
		default: // one is already pending
		}
	}
}

// awaitRange waits up to 250 ms for the ID range of a connecting client to be registered here.
func (s *server) awaitRange(ctx context.Context, idRange uint32) {
	for range 50 {
		if idRange == 0 || membership.IsLegacy(idRange) || s.members.HasRange(idRange) ||
			ctx.Err() != nil {
			return
		}
		s.requestRangeSync()
		time.Sleep(5 * time.Millisecond)
	}
}
