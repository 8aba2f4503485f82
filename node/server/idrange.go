package server

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"paxoscommit/internal/link"
)

// The ids of a service begin with its source, which no other service ever gets. A drawn source has
// five zero bits, and then 27 random bits. A source that one server has made alone begins with that
// server's number in four bits. An id that needs no server begins with 00001.
const sourceBits = 27

// sources holds the drawn sources, in the order in which this server has heard of them. The server
// never forgets one.
type sources struct {
	list  []uint32
	known sync.Map // the place of each in list; read without the turn
}

func (s *sources) add(list []uint32) {
	for _, source := range list {
		if _, known := s.known.LoadOrStore(source, len(s.list)); !known {
			s.list = append(s.list, source)
		}
	}
}

// errMajority says why a service gets no source.
var errMajority = errors.New("too few servers run: a new service gets its ids from a majority of " +
	"them, and this one has none in stock")

// newSource returns a source for a service that has none, or 0 if this server has to make one.
func (s *server) newSource(ctx context.Context) (uint32, error) {
	for late := time.After(2 * time.Second); ; { // the service gives up after 3 seconds
		select {
		case source := <-s.stock:
			if s.folders.silentAbout(source) == 0 {
				return source, nil
			}
		case <-s.older:
			return 0, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-late:
			return 0, errMajority
		}
	}
}

// inStock is how many new services a server can still give a source when it is suddenly alone.
const inStock = 8

// fillStock draws sources for newSource.
func (s *server) fillStock(ctx context.Context) {
	for ctx.Err() == nil {
		drawn, isOld, err := s.draw(ctx)
		if err != nil {
			s.fail(err)
			return
		}
		for _, source := range drawn {
			select {
			case s.stock <- source:
			case <-ctx.Done():
			}
		}
		var older chan<- struct{}
		wait := 50 * time.Millisecond
		switch {
		case drawn != nil:
			continue
		case isOld:
			older, wait = s.older, time.Second
		}
		select {
		case older <- struct{}{}:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// draw returns random sources that a majority has written down as new, this server last. If it
// returns none, isOld tells whether a server has ignored the request because its version is too
// old.
func (s *server) draw(ctx context.Context) (drawn []uint32, isOld bool, err error) {
	h := s.hello()
	h.Folders = s.folders.known()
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
	for len(h.Drawn) < inStock {
		source := 1 + uint32(random(1<<sourceBits-1))
		if !slices.Contains(h.Drawn, source) {
			h.Drawn = append(h.Drawn, source)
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
	if err = s.folders.register(&h); errors.Is(err, errDrawAgain) {
		return nil, false, nil
	}
	return h.Drawn, false, err
}

// errDrawAgain refuses these sources. The sender may draw others.
var errDrawAgain = errors.New("refused")

// register writes down sources that a server has drawn.
//
// It refuses them if it knows one already, or if a server in h.Folders has a new folder by now.
// Without the check of the folders two services could get the same source:
//  1. Server 1 writes the source down for service A.
//  2. Server 1 is replaced, and loses the source.
//  3. Server 2 writes it down for A, which makes a majority.
//  4. The new server 1 and server 3 write it down for service B.
func (f *folders) register(h *link.Hello) error {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	for _, source := range h.Drawn {
		if _, known := f.sources.known.Load(source); known {
			return fmt.Errorf("%w: the source %#x was drawn before", errDrawAgain, source)
		}
	}
	for n, folder := range h.Folders {
		if known := f.names[n]; known != "" && known != folder {
			return fmt.Errorf("%w: server %d has another folder by now", errDrawAgain, n)
		}
	}
	return f.write(folderNote{Sources: h.Drawn})
}

// count returns how many sources are written down.
func (f *folders) count() uint64 {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	return uint64(len(f.sources.list))
}

// known returns the folders of the servers, as far as this one knows them.
func (f *folders) known() map[int]string {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	return maps.Clone(f.names)
}

// pageOfSources is how many sources fit into a hello.
const pageOfSources = 4000

// since returns a page of sources, starting at the index first.
func (f *folders) since(first int) []uint32 {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	list := f.sources.list[min(first, len(f.sources.list)):]
	return list[:min(pageOfSources, len(list))]
}

// copySources writes down the folder of another server, and all sources that it knows. A server of
// an older version sends no sources.
func (s *server) copySources(ctx context.Context, number int) error {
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
		if _, err := s.folders.greet(answer); err != nil || len(answer.Sources) == 0 {
			return err
		}
		if err := s.folders.learn(answer.Sources); err != nil {
			return err
		}
		h.From += len(answer.Sources)
	}
	return nil
}

func (f *folders) learn(list []uint32) error {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	list = slices.DeleteFunc(list, func(source uint32) bool {
		_, known := f.sources.known.Load(source)
		return known
	})
	if len(list) == 0 {
		return nil
	}
	return f.write(folderNote{Sources: list})
}
