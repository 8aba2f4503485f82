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
	legacyCountBits = 12
	startsBits      = 16
	maxLegacyCount  = 1<<legacyCountBits - 1
	maxStarts       = 1<<startsBits - 1
)

// clientSet are the connections to services, and what they play.
type clientSet struct {
	links       map[*link.Link]bool
	owner       map[uint32]*link.Link // of each source: its service, while it is there
	recovering  map[core.TxID]route
	querying    map[core.TxID]route // the stand-ins that wait for an outcome
	legacyCount int                 // sources since the start
}

// route is a service that finishes or asks about a transaction of another one.
type route struct {
	link    *link.Link
	at      time.Time
	dropped core.Set // acceptors that have said since the question that they have dropped it
}

func newClientSet() clientSet {
	return clientSet{
		links: map[*link.Link]bool{}, owner: map[uint32]*link.Link{},
		recovering: map[core.TxID]route{}, querying: map[core.TxID]route{},
	}
}

// addRoute notes a service for a transaction, and forgets old notes from time to time.
func addRoute(m map[core.TxID]route, tx core.TxID, l *link.Link) {
	m[tx] = route{l, time.Now(), m[tx].dropped}
	if len(m)%1000 == 0 {
		maps.DeleteFunc(m, func(_ core.TxID, in route) bool { return time.Since(in.at) > time.Minute })
	}
}

// addClient takes a service in, and makes a source if it has none.
func (s *server) addClient(l *link.Link) error {
	h := &l.Hello
	if err := s.checkDatabases(h); err != nil {
		return err
	}
	if h.Source == 0 {
		idRange, err := s.allocateLegacyRange()
		if err != nil {
			return err
		}
		h.Source = idRange
	}
	s.clients.links[l], s.clients.owner[h.Source] = true, l
	return nil
}

// allocateLegacyRange returns a source that this server has never given out. When the sources of this start
// are used up, it restarts the process, which raises the number of the start.
func (s *server) allocateLegacyRange() (uint32, error) {
	if s.members.IsReplacement() { // only the lost folder knew which were given out
		return 0, errors.New("this server has replaced a lost one, and the others are too old to draw " +
			"ids with it: upgrade them")
	}
	if s.clients.legacyCount == maxLegacyCount {
		if err := errors.Join(s.process.Crash(), s.process.Start()); err != nil {
			s.host.Fail(err)
			return 0, err
		}
		s.clients.legacyCount = 0
	}
	starts := s.process.Starts()
	if starts > maxStarts {
		return 0, fmt.Errorf("server %d has started %d times, and has no ids left for new services",
			s.ID, starts)
	}
	s.clients.legacyCount++
	life := uint32(s.ID)<<startsBits | uint32(starts)
	return life<<legacyCountBits | uint32(s.clients.legacyCount), nil
}

func (s *server) removeClient(l *link.Link) {
	delete(s.clients.links, l)
	if s.clients.owner[l.Hello.Source] == l {
		delete(s.clients.owner, l.Hello.Source)
	}
	if s.pending.isSynced() && s.members.BelowQuorum(l.Hello.Source, s.pending.number) {
		s.pending.resetIdle()
	}
}

// fromClient takes a message of a resource manager or a client.
func (s *server) fromClient(l *link.Link, m *core.Message) {
	switch {
	case m.From.Kind == core.Client && m.Type == core.MsgQuery:
		if v := s.outcomes.values[m.Tx]; v != core.NoValue {
			l.Put(&core.Message{
				Type: core.OutcomeMsg(v), From: m.To, To: m.From, Tx: m.Tx, Members: m.Members,
			}, false)
			return
		}
		addRoute(s.clients.querying, m.Tx, l)
		if s.isUnrecoverable(m.Tx) {
			l.Put(&core.Message{
				Type: core.MsgForgotten, From: m.To, To: m.From, Tx: m.Tx, Members: m.Members,
			}, false)
			return
		}
	case m.From.Kind != core.RM:
		s.report(fmt.Errorf("a service sent %v", m))
		return
	case link.Source(m.Tx) != l.Hello.Source:
		addRoute(s.clients.recovering, m.Tx, l)
	}
	if m.Type == core.MsgQuery && (m.From.Kind == core.Client || presumesAbort(l)) {
		// Val = Prepared makes a leader look up the outcome of a transaction that it has finished.
		// Clients, and services older than link.Remembers, do not set Val, so the server sets it for
		// them.
		m.Val = core.Prepared
	}
	s.deliver(m)
}

// toClients sends a message for a client to the service that has asked. A message for a resource
// manager goes to the service that began the transaction, and to the service that has found it,
// because either may be the only one that still reaches the database. If both are gone, the message
// goes to any service that reaches the database.
func (s *server) toClients(m *core.Message, canWait bool) {
	in := &s.clients
	if m.To.Kind == core.Client {
		if l := in.querying[m.Tx].link; in.links[l] {
			l.Put(m, canWait)
		}
		return
	}
	if l := in.querying[m.Tx].link; m.Type == core.MsgForgotten && in.links[l] {
		answer := *m // no majority of the servers knows the outcome, and a client waits for it
		answer.To = core.Role{Kind: core.Client, ID: 1}
		l.Put(&answer, false)
	}
	sent := false
	for _, l := range [...]*link.Link{in.owner[link.Source(m.Tx)], in.recovering[m.Tx].link} {
		if in.links[l] && canHandle(l, m) {
			l.Put(m, canWait)
			sent = true
		}
	}
	for l := range in.links {
		if !sent && canHandle(l, m) {
			l.Put(m, canWait)
			sent = true
		}
	}
}

// canHandle tells whether a service can do what a resource manager is told.
func canHandle(l *link.Link, m *core.Message) bool {
	return l.Hello.Reaches.Has(m.To.ID) && (m.Type != core.MsgForgotten || !presumesAbort(l))
}

// presumesAbort tells whether a service rolls back what its database holds and a server has forgotten.
func presumesAbort(l *link.Link) bool { return l.Hello.Version < link.Remembers }
