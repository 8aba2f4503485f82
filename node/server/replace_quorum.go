package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/internal/link"
)

// Suppose that server 1 was replaced, and now server 2 has lost its disk. Only server 3 knows the
// promises for sources from before the replacement of server 1. We call such sources thin. No
// transaction of a thin source can be decided any more, so a prepared one would keep its locks.
//
// Before an empty folder takes the place of server 2, the other servers therefore check two things:
// no service uses a thin source, and no database holds a transaction of one. Services take new
// sources within seconds after a server was replaced, and search their databases when a server
// asks.

// checkQuorumLoss returns nil if no transaction of a thin source can be left, and otherwise the reason.
func (s *server) checkQuorumLoss(ctx context.Context, h *link.Hello) error {
	if !s.members.AnyBelowQuorum(int(h.Server)) {
		return nil
	}
	why := make(chan error, 1)
	s.host.Do(func() { why <- s.checkDrained(h) })
	select {
	case err := <-why:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *server) checkDrained(h *link.Hello) error {
	o := &s.pending
	if o.number == int(h.Server) && o.storeID != h.Folder && time.Since(o.lastRequest) < 3*time.Second {
		return fmt.Errorf("another process is replacing server %d too: stop one of the two", o.number)
	}
	if o.storeID != h.Folder || !o.isActive() {
		*o = pendingReplacement{
			number: int(h.Server), storeID: h.Folder, idleSince: time.Now(), prepared: map[uint8]string{},
		}
	}
	o.lastRequest = time.Now()
	for l := range s.clients.links {
		if s.members.BelowQuorum(l.Hello.Source, o.number) {
			o.resetIdle()
			return errors.New("another server was replaced before, and a service still commits what began " +
				"before that. If this stays, restart the services")
		}
	}
	if time.Since(o.idleSince) < s.Quiet {
		return fmt.Errorf("another server was replaced before: it waits for %v, in which no service may "+
			"use what is older", s.Quiet)
	}
	for _, n := range s.databases() {
		switch held, isKnown := o.prepared[uint8(n)]; {
		case !isKnown:
			return fmt.Errorf("another server was replaced before, and no service has looked yet whether "+
				"database %d holds something older. If this stays, start that database, and a service that "+
				"uses it", n)
		case held != "":
			return fmt.Errorf("database %d holds %s, which began before another server was replaced. If "+
				"this stays for a minute, two servers were lost too soon one after the other", n, held)
		}
	}
	return nil
}

// databases returns the numbers of all databases that services use.
func (s *server) databases() []int {
	all := s.members.Databases()
	for l := range s.clients.links {
		all |= l.Hello.Reaches &^ l.Hello.Retired
	}
	return numbers(all)
}

// recordScan notes what a service has found in its databases. If the service must search them first,
// inspect returns a mark. The service sends that mark back with its findings, which shows that they
// are recent enough.
func (s *server) recordScan(h *link.Hello) (mark string) {
	o := &s.pending
	if !o.isActive() || time.Since(o.idleSince) < s.Quiet {
		return ""
	}
	mark = fmt.Sprint(o.storeID, o.idleSince.UnixNano())
	if h.Look != mark {
		return mark
	}
	for n, ids := range h.Held {
		o.prepared[n] = ""
		for _, id := range ids {
			tx, _, err := link.ParseID(id)
			if err != nil || s.members.BelowQuorum(link.Source(tx), o.number) {
				o.prepared[n] = id
			}
		}
	}
	return ""
}

// forgetUndecidable finishes the open transactions about which most servers are silent. No ballot can
// decide them, and no database held one when the last of these servers was replaced. They are open
// here because this server has missed their end, and would keep an alert on for ever.
func (s *server) forgetUndecidable() {
	for _, tx := range slices.SortedFunc(maps.Keys(s.openSince), core.TxID.Compare) {
		if len(s.Servers)-s.members.Abstainers(link.Source(tx)).Len() >= s.layout.Majority() ||
			time.Since(s.openSince[tx]) < s.Quiet || s.outcomes.values[tx] != core.NoValue {
			continue
		}
		state, _ := paxoscommit.Recall(s.process.Machine(), s.acceptor(), tx)
		s.process.Deliver(&core.Message{
			Type: core.MsgForget, From: core.Role{Kind: core.Leader, ID: uint8(s.ID)}, To: s.acceptor(),
			Tx: tx, Members: cmp.Or(state.Members, core.FullSet(s.layout.RMs)),
		})
	}
}
