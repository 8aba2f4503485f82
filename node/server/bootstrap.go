package server

import (
	"context"
	"fmt"
	"time"

	"paxoscommit/internal/link"
	"paxoscommit/node/internal/wal"
)

// Suppose that the folder of server 1 is restored from a snapshot that is an hour old. The server
// has then made promises that it does not remember. So each server tells the others every second
// how far its logs have come, and asks them for that position when it starts.

// position is how far the logs of this server have come, and only grows. It counts the frames of
// the transaction log, and the sources that the server has written down.
func (s *server) position() uint64 {
	n := s.folders.count()
	if log := s.log.Load(); log != nil {
		n += (*log).Frames()
	}
	return n
}

// measure notes the position with which this server starts.
func (s *server) measure(isNew bool) error {
	s.opened = s.folders.count()
	if isNew {
		return nil
	}
	log, err := s.openLog(func([]byte) error { return nil })
	if err != nil {
		return err
	}
	s.opened += log.Frames()
	return log.Close()
}

// comeBack lets this server take part again when another server has answered and knows of no later
// position. Alone this server could do nothing anyway. Until then it writes nothing. Otherwise each
// start would advance the position of an old copy, and after enough starts the copy would pass for
// the latest folder.
func (s *server) comeBack(ctx context.Context) error {
	if s.Replace {
		s.Log.Info("--replace changes nothing, because this folder is not empty", "data", s.Data)
	}
	if len(s.Servers) > 1 {
		s.Log.Info("waits for another server, which knows whether this folder is an older copy")
		select {
		case <-s.answered:
		case <-ctx.Done():
			return nil
		}
	}
	if !s.Disk.Has(s.Data) { // a new log would lack what this server has promised
		return fmt.Errorf("%w: %s: %w", ErrLog, s.Data, wal.ErrDeleted)
	}
	return s.process.Start() // each start uses up ids: see makeSource
}

// tell sends this server's position to another server whenever it has changed. It also asks for
// sources that were written down while this server was away: at the start, and whenever a message
// names an unknown source.
func (s *server) tell(ctx context.Context, number int) {
	told, isAsked, next := uint64(0), false, 1
	for {
		select {
		case <-time.After(time.Second):
		case <-s.unheard[number-1]:
			isAsked = false
		case <-ctx.Done():
			return
		}
		h := s.hello()
		if h.Position == told && isAsked || !s.peers[number-1].Up() {
			continue
		}
		if s.takesPart() { // until then an older copy of the folder must not change: see comeBack
			h.From = next
		}
		answer, err := s.dialer(number).Exchange(ctx, &h)
		if err != nil {
			continue
		}
		told, isAsked = h.Position, h.From > 0 && len(answer.Sources) == 0
		next += len(answer.Sources)
		s.failed(s.folders.learn(answer.Sources))
	}
}

// checkCopy stops this server if another server has seen it at a later position than the one with
// which it started.
func (s *server) checkCopy(h *link.Hello) error {
	if h.KnowsPosition <= s.opened {
		return nil
	}
	err := fmt.Errorf("%w: server %d knows that %s has come further than it is, so that is an older "+
		"copy. Start it with the latest folder, or with --replace and an empty one",
		ErrLost, h.Server, s.Data)
	s.fail(err)
	return err
}

// keepEvery is how long a server may know the position of another server without writing it down.
const keepEvery = 10 * time.Minute

// hear notes the position of another server, and returns the latest position that it knew before.
func (f *folders) hear(h *link.Hello) (known uint64, err error) {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	n := int(h.Server)
	if h.Folder != f.names[n] {
		return 0, nil
	}
	known = f.positions[n].latest
	f.positions[n].latest = max(known, h.Position)
	if time.Since(f.positions[n].at) > keepEvery {
		err = f.keep(n)
	}
	return known, err
}

// keepPosition writes down the position of another server. It is called when the connection breaks,
// and when this server stops.
func (f *folders) keepPosition(number int) error {
	f.turn <- struct{}{}
	defer func() { <-f.turn }()
	return f.keep(number)
}

func (f *folders) keep(number int) error {
	p := &f.positions[number]
	if p.at = time.Now(); p.latest == p.kept {
		return nil
	}
	return f.write(folderNote{Server: number, Position: p.latest})
}

// position is how far the logs of another server have come.
type position struct {
	latest, kept uint64    // kept is written down
	at           time.Time // when keep last ran
}
