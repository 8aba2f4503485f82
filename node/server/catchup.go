package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/driver"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/internal/link"
)

// A server that has replaced a lost one takes no part in older transactions. But it answers for
// those that have ended, so it asks the other servers for their outcomes. It asks before it takes
// part, and again whenever it hears that one more of them has ended. In case it misses that
// message, it also asks at growing intervals.

const (
	catchUpPageSize  = 2000
	catchUpPageBytes = 40_000 // of a page with answers
)

// errNoCatchUp says that another server cannot tell what became of finished transactions.
var errNoCatchUp = errors.New("its version is too old to tell")

// catchUpPage answers a link.Ended of another server.
func (s *server) catchUpPage(ctx context.Context, asks *link.Ended) (answer link.Ended) {
	s.do(ctx, func() {
		if len(asks.List) == 0 {
			answer.List, answer.Last = s.finishedAfter(asks.After)
			return
		}
		for _, tx := range asks.List {
			m, ok := paxoscommit.Recall(s.process.Machine(), s.acceptor(), link.TxOf(tx))
			if !ok {
				m.Type = core.MsgForgotten
			}
			if answer.Said = driver.AppendMessage(answer.Said, &m); len(answer.Said) > catchUpPageBytes {
				return
			}
		}
	})
	return answer
}

// finishedAfter returns the next finished transactions after a number, and the number of the last one.
func (s *server) finishedAfter(after uint32) (list []uint64, last uint32) {
	each := func(do func(tx core.TxID, number uint32)) {
		paxoscommit.Ended(s.process.Machine(), s.acceptor(), do)
	}
	first := ^uint32(0)
	each(func(_ core.TxID, number uint32) {
		if number > after {
			first = min(first, number)
		}
	})
	last = after
	each(func(tx core.TxID, number uint32) {
		if number >= first && number-first < catchUpPageSize {
			list, last = append(list, tx.Word()), max(last, number)
		}
	})
	return list, last
}

// triggerCatchUp wakes hearEnded if a leader says that a transaction has ended in which this server
// took no part. Otherwise the next disk could be lost before this server knows the outcome.
func (s *server) triggerCatchUp(m *core.Message) {
	if !s.members.IsReplacement() || m.Type != core.MsgForget {
		return
	}
	if _, knows := paxoscommit.Recall(s.process.Machine(), s.acceptor(), m.Tx); !knows {
		select {
		case s.catchUpDue <- struct{}{}:
		default: // it wakes already
		}
	}
}

// catchUpLoop calls hearNewlyEnded again and again. heard has, for each other server, the number of
// the last transaction that it has reported.
func (s *server) catchUpLoop(ctx context.Context, cursors []uint32) {
	reported := ""
	for wait := time.Second; ; {
		select {
		case <-time.After(wait):
		case <-s.catchUpDue:
			wait = time.Second
			time.Sleep(time.Second / 4) // the others must have heard it too, and more may follow
		case <-ctx.Done():
			return
		}
		err := s.catchUp(ctx, cursors)
		if err == nil {
			wait *= 2
			continue
		}
		wait = min(wait, 10*time.Second)
		if ctx.Err() == nil && err.Error() != reported {
			reported = err.Error()
			s.Log.Warn("cannot ask yet how older transactions have ended", "why", err)
		}
	}
}

// catchUp asks all other servers for the outcomes of the transactions that they have
// finished after the numbers in heard, and advances heard.
func (s *server) catchUp(ctx context.Context, cursors []uint32) error {
	last := slices.Clone(cursors)
	list, err := s.listFinished(ctx, last)
	if err != nil {
		return err
	}
	room := s.Keep
	if s.isVoter() { // otherwise it knows nothing yet
		s.do(ctx, func() {
			paxoscommit.Ended(s.process.Machine(), s.acceptor(), func(core.TxID, uint32) { room-- })
			list = slices.DeleteFunc(list, func(tx uint64) bool {
				_, ok := paxoscommit.Recall(s.process.Machine(), s.acceptor(), link.TxOf(tx))
				return ok
			})
		})
	}
	byAge, err := s.deriveOutcomes(ctx, list)
	if err != nil {
		return err
	}
	// The acceptor drops first what it was told first. So the oldest outcomes go first, and they only
	// fill the room that is free. Otherwise each start would bring back what an idle server still
	// keeps, and push out the latest transactions.
	outcomes := slices.Concat(byAge[:]...)
	outcomes = outcomes[max(0, len(outcomes)-max(room, len(byAge[recent]))):]
	for page := range slices.Chunk(outcomes, catchUpPageSize) {
		s.host.Do(func() {
			for i := range page {
				s.process.Deliver(&page[i])
			}
		})
	}
	if copy(cursors, last); len(outcomes) > 0 {
		s.Log.Info("the others have told how older transactions have ended",
			"transactions", len(outcomes))
	}
	return nil
}

// An age says roughly how long ago a transaction has ended. The oldest comes first.
type age int

const (
	oldest    age = iota // another server has dropped it already
	inherited            // another server was told it too, so it is older than that server's folder
	recent               // all others know first-hand what they have accepted in it
	ages
)

// deriveOutcomes asks the others about transactions, and returns the outcomes that their answers show.
func (s *server) deriveOutcomes(ctx context.Context, list []uint64) ([ages][]core.Message, error) {
	var byAge [ages][]core.Message
	for page := range slices.Chunk(list, catchUpPageSize) {
		answers, err := s.fetchAcceptorStates(ctx, page)
		if err != nil {
			return byAge, err
		}
		for _, states := range answers {
			if m, ok := paxoscommit.Conclude(s.layout, s.acceptor(), states); ok {
				a := s.ageOf(states)
				byAge[a] = append(byAge[a], m)
			}
		}
	}
	return byAge, nil
}

func (s *server) ageOf(states []core.Message) age {
	switch {
	case len(states) < len(s.Servers)-1:
		return oldest
	case slices.ContainsFunc(states, func(m core.Message) bool { return m.Type != core.MsgPhase1b }):
		return inherited
	}
	return recent
}

// eachPeer calls do for each other server until there is an error.
func (s *server) eachPeer(do func(number int) error) error {
	for number := 1; number <= len(s.Servers); number++ {
		if number == s.ID {
			continue
		}
		if err := do(number); err != nil {
			return fmt.Errorf("server %d: %w", number, err)
		}
	}
	return nil
}

// requestCatchUpPage sends a link.Ended to another server, and returns the answer.
func (s *server) requestCatchUpPage(ctx context.Context, number int, asks link.Ended) (*link.Ended, error) {
	// Wait for dial to connect, because dial's hello must be the first to tell the other server this
	// server's position.
	for tries := 0; !s.peers[number-1].Up(); tries++ {
		if tries == 100 || ctx.Err() != nil {
			return nil, errors.New("it is away")
		}
		time.Sleep(10 * time.Millisecond)
	}
	h := s.hello()
	h.Ended = &asks
	answer, err := s.dialer(number).Exchange(ctx, &h)
	if err == nil && answer.Ended == nil {
		err = errNoCatchUp
	}
	if err != nil {
		return nil, err
	}
	return answer.Ended, nil
}

// listFinished returns the transactions that other servers have finished and this server takes no part
// in. It advances the numbers in last.
func (s *server) listFinished(ctx context.Context, last []uint32) (list []uint64, err error) {
	abstained, seen := map[uint32]bool{}, map[uint64]bool{}
	for _, idRange := range s.members.AbstainedRanges() {
		abstained[idRange] = true
	}
	err = s.eachPeer(func(number int) error {
		// Stop at a short page, because under load no page is ever empty.
		for isShort := false; !isShort; {
			page, err := s.requestCatchUpPage(ctx, number, link.Ended{After: last[number-1]})
			if err != nil {
				return err
			}
			isShort = len(page.List) < catchUpPageSize
			last[number-1] = max(last[number-1], page.Last)
			for _, tx := range page.List {
				if abstained[link.Source(link.TxOf(tx))] && !seen[tx] {
					seen[tx] = true
					list = append(list, tx)
				}
			}
		}
		return nil
	})
	return list, err
}

// fetchAcceptorStates returns what all others say of each of these transactions.
func (s *server) fetchAcceptorStates(ctx context.Context, list []uint64) ([][]core.Message, error) {
	states := make([][]core.Message, len(list))
	return states, s.eachPeer(func(number int) error {
		for i := 0; i < len(list); {
			page, err := s.requestCatchUpPage(ctx, number, link.Ended{List: list[i:]})
			if err != nil {
				return err
			}
			if len(page.Said) == 0 {
				return link.ErrFrame
			}
			for rest := page.Said; len(rest) > 0; i++ {
				var m core.Message
				if m, rest, err = driver.ParseMessage(rest); err != nil {
					return err
				}
				if i == len(list) || m.Tx.Word() != list[i] {
					return link.ErrFrame
				}
				if m.Type != core.MsgForgotten {
					states[i] = append(states[i], m)
				}
			}
		}
		return nil
	})
}
