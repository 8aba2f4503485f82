package server

import (
	"errors"
	"fmt"
	"maps"
	"time"

	"paxoscommit/core"
	"paxoscommit/internal/link"
)

// A source that one server makes alone has three parts: the number of the server, of its start, and
// of the service since that start. So no two services ever get the same source, even after crashes,
// as long as no server loses its folder. A server makes sources only if too many others are too old
// to draw them: see sources.go.
const (
	givenBits  = 12
	startsBits = 16
	maxGiven   = 1<<givenBits - 1
	maxStarts  = 1<<startsBits - 1
)

// services are the connections to services, and what they play.
type services struct {
	links map[*link.Link]bool
	owner map[uint32]*link.Link // of each source: its service, while it is there
	stand map[core.TxID]standIn
	asked map[core.TxID]standIn // the stand-ins that wait for an outcome
	given int                   // sources since the start
}

// standIn is a service that finishes or asks about a transaction of another one.
type standIn struct {
	link    *link.Link
	at      time.Time
	dropped core.Set // acceptors that have said since the question that they have dropped it
}

func newServices() services {
	return services{
		links: map[*link.Link]bool{}, owner: map[uint32]*link.Link{},
		stand: map[core.TxID]standIn{}, asked: map[core.TxID]standIn{},
	}
}

// remember notes a service for a transaction, and forgets old notes from time to time.
func remember(m map[core.TxID]standIn, tx core.TxID, l *link.Link) {
	m[tx] = standIn{l, time.Now(), m[tx].dropped}
	if len(m)%1000 == 0 {
		maps.DeleteFunc(m, func(_ core.TxID, in standIn) bool { return time.Since(in.at) > time.Minute })
	}
}

// welcome takes a service in, and makes a source if it has none.
func (s *server) welcome(l *link.Link) error {
	h := &l.Hello
	if err := s.checkDatabases(h); err != nil {
		return err
	}
	if h.Source == 0 {
		source, err := s.makeSource()
		if err != nil {
			return err
		}
		h.Source = source
	}
	s.services.links[l], s.services.owner[h.Source] = true, l
	return nil
}

// makeSource returns a source that this server has never given out. When the sources of this start
// are used up, it restarts the process, which raises the number of the start.
func (s *server) makeSource() (uint32, error) {
	if s.members.IsReplacement() { // only the lost folder knew which were given out
		return 0, errors.New("this server has replaced a lost one, and the others are too old to draw " +
			"ids with it: upgrade them")
	}
	if s.services.given == maxGiven {
		if err := errors.Join(s.process.Crash(), s.process.Start()); err != nil {
			s.host.Fail(err)
			return 0, err
		}
		s.services.given = 0
	}
	starts := s.process.Starts()
	if starts > maxStarts {
		return 0, fmt.Errorf("server %d has started %d times, and has no ids left for new services",
			s.ID, starts)
	}
	s.services.given++
	life := uint32(s.ID)<<startsBits | uint32(starts)
	return life<<givenBits | uint32(s.services.given), nil
}

func (s *server) leave(l *link.Link) {
	delete(s.services.links, l)
	if s.services.owner[l.Hello.Source] == l {
		delete(s.services.owner, l.Hello.Source)
	}
	if s.handover.isAsked() && s.members.BelowQuorum(l.Hello.Source, s.handover.number) {
		s.handover.use()
	}
}

// fromService takes a message of a resource manager or a client.
func (s *server) fromService(l *link.Link, m *core.Message) {
	switch {
	case m.From.Kind == core.Client && m.Type == core.MsgQuery:
		if v := s.outcomes.values[m.Tx]; v != core.NoValue {
			l.Put(&core.Message{
				Type: core.OutcomeMsg(v), From: m.To, To: m.From, Tx: m.Tx, Members: m.Members,
			}, false)
			return
		}
		remember(s.services.asked, m.Tx, l)
		if s.cannotFindOut(m.Tx) {
			l.Put(&core.Message{
				Type: core.MsgForgotten, From: m.To, To: m.From, Tx: m.Tx, Members: m.Members,
			}, false)
			return
		}
	case m.From.Kind != core.RM:
		s.report(fmt.Errorf("a service sent %v", m))
		return
	case link.Source(m.Tx) != l.Hello.Source:
		remember(s.services.stand, m.Tx, l)
	}
	if m.Type == core.MsgQuery && (m.From.Kind == core.Client || forgets(l)) {
		// Val = Prepared makes a leader look up the outcome of a transaction that it has finished.
		// Clients, and services older than link.Remembers, do not set Val, so the server sets it for
		// them.
		m.Val = core.Prepared
	}
	s.deliver(m)
}

// toServices sends a message for a client to the service that has asked. A message for a resource
// manager goes to the service that began the transaction, and to the service that has found it,
// because either may be the only one that still reaches the database. If both are gone, the message
// goes to any service that reaches the database.
func (s *server) toServices(m *core.Message, canWait bool) {
	in := &s.services
	if m.To.Kind == core.Client {
		if l := in.asked[m.Tx].link; in.links[l] {
			l.Put(m, canWait)
		}
		return
	}
	if l := in.asked[m.Tx].link; m.Type == core.MsgForgotten && in.links[l] {
		answer := *m // no majority of the servers knows the outcome, and a client waits for it
		answer.To = core.Role{Kind: core.Client, ID: 1}
		l.Put(&answer, false)
	}
	sent := false
	for _, l := range [...]*link.Link{in.owner[link.Source(m.Tx)], in.stand[m.Tx].link} {
		if in.links[l] && takes(l, m) {
			l.Put(m, canWait)
			sent = true
		}
	}
	for l := range in.links {
		if !sent && takes(l, m) {
			l.Put(m, canWait)
			sent = true
		}
	}
}

// takes tells whether a service can do what a resource manager is told.
func takes(l *link.Link, m *core.Message) bool {
	return l.Hello.Reaches.Has(m.To.ID) && (m.Type != core.MsgForgotten || !forgets(l))
}

// forgets tells whether a service rolls back what its database holds and a server has forgotten.
func forgets(l *link.Link) bool { return l.Hello.Version < link.Remembers }
