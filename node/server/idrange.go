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

// errNoQuorum says why a service gets no source.
var errNoQuorum = errors.New("too few servers run: a new service gets its ids from a majority of " +
	"them, and this one has none in stock")

// takeRange returns a source for a service that has none, or 0 if this server has to make one.
func (s *server) takeRange(ctx context.Context) (uint32, error) {
	for late := time.After(2 * time.Second); ; { // the service gives up after 3 seconds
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

// rangePoolSize is how many new services a server can still give a source when it is suddenly alone.
const rangePoolSize = 8

// fillRangePool draws sources for newSource.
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

// allocateRanges returns random sources that a majority has written down as new, this server last. If it
// returns none, isOld tells whether a server has ignored the request because its version is too
// old.
func (s *server) allocateRanges(ctx context.Context) (ranges []uint32, isOld bool, err error) {
	h := s.hello()
	h.Folders = s.members.StoreIDs()
	var up []int
	for i := range s.peers {
		if s.peers[i].Up() && h.Folders[i+1] != "" { // otherwise register could not see a new folder
			up = append(up, i+1)
		}
	}
	missing := len(s.Servers) / 2
	if len(up) < missing {
		return nil, false, nil
	}
	// Name only the folders of the servers that are asked. If a server lost its disk while the cluster
	// was made, the others may know different folders for it, and would refuse all sources for ever.
	maps.DeleteFunc(h.Folders, func(n int, _ string) bool {
		return n != s.ID && !slices.Contains(up, n)
	})
	random := s.Random
	if random == nil {
		random = rand.N[time.Duration]
	}
	for len(h.Drawn) < rangePoolSize {
		idRange := 1 + uint32(random(1<<membership.RangeBits-1))
		if !slices.Contains(h.Drawn, idRange) {
			h.Drawn = append(h.Drawn, idRange)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	answers := make(chan *link.Hello, len(up))
	for _, number := range up {
		go func() {
			answer, _ := s.dialer(number).Exchange(ctx, &h) // nil if it refuses them, or is gone
			answers <- answer
		}()
	}
	for waiting := len(up); missing > 0; waiting-- { // a single server is its own majority
		if waiting == 0 {
			return nil, isOld, nil
		}
		switch answer := <-answers; {
		case answer == nil:
		case answer.Drawn == nil:
			isOld = true
		default:
			missing--
		}
	}
	if err = s.members.Register(h.Drawn, h.Folders); errors.Is(err, membership.ErrConflict) {
		return nil, false, nil
	}
	return h.Drawn, false, err
}

// copyRanges writes down the folder of another server, and all sources that it knows. A server of
// an older version sends no sources.
func (s *server) copyRanges(ctx context.Context, number int) error {
	h := s.hello()
	for h.From = 1; ctx.Err() == nil; {
		answer, err := s.dialer(number).Exchange(ctx, &h)
		if err != nil { // it has answered before, so it will again
			select {
			case <-time.After(50 * time.Millisecond):
			case <-ctx.Done():
			}
			continue
		}
		// Note the folder now. Otherwise this server could meet that server's next folder first, and not
		// see that it is a replacement.
		if _, err := s.members.AddPeer(number, answer.Folder); err != nil || len(answer.Sources) == 0 {
			return err
		}
		if err := s.members.AddRanges(answer.Sources); err != nil {
			return err
		}
		h.From += len(answer.Sources)
	}
	return nil
}

// requestRangeSync asks the other servers soon.
func (s *server) requestRangeSync() {
	for _, ask := range s.rangeSyncDue {
		select {
		case ask <- struct{}{}:
		default: // a request is already waiting
		}
	}
}

// awaitRange waits a little until this server has heard of the source of a service that connects.
func (s *server) awaitRange(ctx context.Context, idRange uint32) {
	for range 50 {
		if idRange == 0 || membership.IsLegacy(idRange) || s.members.HasRange(idRange) || ctx.Err() != nil {
			return
		}
		s.requestRangeSync()
		time.Sleep(5 * time.Millisecond)
	}
}
