package server

import (
	"fmt"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/internal/link"
	"paxoscommit/node/internal/membership"
)

func (s *server) fromPeer(l *link.Link, m *core.Message) {
	if m.From.Kind != core.Acceptor && m.From.Kind != core.Leader || m.From.ID != l.Hello.Server {
		s.report(fmt.Errorf("server %d sent %v", l.Hello.Server, m))
		return
	}
	s.recordDropped(m)
	s.triggerCatchUp(m)
	s.deliver(m)
}

func (s *server) send(m *core.Message) {
	canWait := m.Type == core.MsgForget || m.Type == core.MsgForgotten && m.To.Kind != core.Client
	if m.To.Kind == core.RM || m.To.Kind == core.Client {
		s.toClients(m, canWait)
		return
	}
	s.peers[s.layout.NodeOf(m.To)-1].Put(m, canWait)
}

// deliver gives a message to the machine only if this server has written down its source. Suppose
// that server 3 was replaced because it could not be reached, and still runs. Without the check, a
// service that reaches it would count the promises of two servers 3. An unknown source may also
// have been written down while this server was away, so deliver asks the other servers for it.
func (s *server) deliver(m *core.Message) {
	idRange := link.Source(m.Tx)
	if s.members.HasRange(idRange) || membership.IsLegacy(idRange) && !s.members.IsReplacement() {
		s.process.Deliver(m)
	} else {
		s.requestRangeSync()
	}
}

// addClient takes a service in, and makes a source if it has none.
func (s *server) addClient(l *link.Link) error {
	h := &l.Hello
	if err := s.clients.checkDatabases(h); err != nil {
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

func (s *server) removeClient(l *link.Link) {
	delete(s.clients.links, l)
	if s.clients.owner[l.Hello.Source] == l {
		delete(s.clients.owner, l.Hello.Source)
	}
	if s.pending.isActive() && s.members.BelowQuorum(l.Hello.Source, s.pending.number) {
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

// isUnrecoverable tells whether this server must answer a client with "forgotten", because replaced
// servers leave no majority for a ballot. A leader waits for these as for slow servers, so the
// client would wait for ever. The client believes "forgotten" only when all servers have said it.
//
// For example, server 1 was replaced, and server 2 has dropped the transaction. Server 3 is alone.
func (s *server) isUnrecoverable(tx core.TxID) bool {
	lost := s.members.Abstainers(link.Source(tx))
	if lost == 0 {
		return false
	}
	own := uint8(s.ID)
	state, knows := paxoscommit.Recall(s.process.Machine(), s.acceptor(), tx)
	if lost.Has(own) { // it begins no ballot, and knows only the outcomes that it was told
		return !knows || outcomeOf(&state) == core.NoValue
	}
	if !knows {
		lost = lost.With(own)
	}
	return len(s.Servers)-(lost|s.clients.querying[tx].dropped).Len() < s.layout.Majority()
}

// recordDropped notes if an acceptor says that it has dropped a transaction for which a client asks.
func (s *server) recordDropped(m *core.Message) {
	if m.Type != core.MsgForgotten || m.From.Kind != core.Acceptor {
		return
	}
	if in, ok := s.clients.querying[m.Tx]; ok {
		in.dropped = in.dropped.With(m.From.ID)
		s.clients.querying[m.Tx] = in
	}
}
