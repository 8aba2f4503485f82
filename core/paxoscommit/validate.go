package paxoscommit

import "paxoscommit/core"

// Senders returns the allowed senders of each message type.
func (r *rules) Senders(l *core.Layout) core.Senders {
	s := core.Senders{
		core.RM: {
			core.MsgRequest:   core.FromClient,
			core.MsgPrepare:   core.FromLeader | core.FromRegistrar | core.FromClient,
			core.MsgVote:      core.FromResource,
			core.MsgFound:     core.FromResource,
			core.MsgCommit:    core.FromLeader,
			core.MsgAbort:     core.FromLeader | core.FromRM | core.FromRegistrar,
			core.MsgDone:      core.FromResource,
			core.MsgForget:    core.FromLeader,
			core.MsgForgotten: core.FromLeader | core.FromAcceptor | core.FromRegistrar,
			core.MsgJoined:    core.FromRegistrar,
		},
		core.Acceptor: {
			core.MsgPhase1a:   core.FromLeader,
			core.MsgPhase2a:   core.FromLeader | core.FromRM | core.FromRegistrar,
			core.MsgForget:    core.FromLeader,
			core.MsgForgotten: core.FromLeader,
		},
		core.Leader: {
			core.MsgQuery:       core.FromClient | core.FromRM | core.FromAcceptor | core.FromRegistrar,
			core.MsgBeginCommit: core.FromRM,
			core.MsgPhase1b:     core.FromAcceptor,
			core.MsgPhase2b:     core.FromAcceptor,
			core.MsgRejected:    core.FromAcceptor,
			core.MsgAbort:       core.FromRM,
			core.MsgDone:        core.FromRM,
			core.MsgForgotten:   core.FromRM | core.FromAcceptor | core.FromRegistrar,
			core.MsgRelay:       core.FromRM | core.FromRegistrar,
		},
		core.Registrar: {
			core.MsgBeginCommit: core.FromRM,
			core.MsgCommit:      core.FromLeader,
			core.MsgAbort:       core.FromLeader,
			core.MsgForget:      core.FromLeader,
			core.MsgForgotten:   core.FromRM | core.FromAcceptor | core.FromLeader,
			core.MsgJoin:        core.FromRM,
		},
	}
	if r.faster {
		s[core.RM][core.MsgPhase2b] = core.FromAcceptor
	}
	if r.keep > 0 {
		s[core.Acceptor][core.MsgCommit] = core.FromLeader
		s[core.Acceptor][core.MsgAbort] = core.FromLeader
		s[core.Leader][core.MsgForget] = core.FromAcceptor
	}
	if l.Registrars > 0 {
		s[core.RM][core.MsgEnlist], s[core.RM][core.MsgEnlisted] = core.FromRM, core.FromRM
		s[core.RM][core.MsgTooLate] = core.FromLeader | core.FromRegistrar
	}
	return s
}

// CheckMessage checks the fields that only some types use.
func (*rules) CheckMessage(m *core.Message, l *core.Layout) error {
	if m.Begin && (m.Type != core.MsgPhase2a || m.From.Kind != core.RM ||
		l.NodeOf(m.To) != l.NodeOf(beginner(l))) {
		return core.Malformed(m, "BeginCommit is piggybacked, but its receiver is not on this node")
	}
	switch m.Type {
	case core.MsgDone:
		return checkSet(m, m.From, m.Val, l)
	case core.MsgCommit:
		if m.To.Kind == core.Acceptor &&
			(m.Joined&^m.Members != 0 || (m.Joined != 0) != (l.Registrars > 0)) {
			return core.Malformed(m, "invalid joined set")
		}
		return checkSet(m, m.To, core.Committed, l)
	case core.MsgRequest:
		if m.Joined != 0 && l.Registrars == 0 || m.Joined&^m.Members != 0 {
			return core.Malformed(m, "joined set without a registrar, or outside the participants")
		}
	case core.MsgPhase1a:
		if m.Bal == 0 || l.LeaderOf(m.Bal) != m.From.ID {
			return core.Malformed(m, "the sender does not own the ballot")
		}
	case core.MsgPhase2a:
		return checkPhase2a(m, l)
	case core.MsgRelay:
		if !l.Has(OptRelayed) || !isOwnValue(m) {
			return core.Malformed(m, "invalid relayed vote")
		}
		return checkValues(m, l)
	case core.MsgPhase2b:
		if m.To.Kind == core.RM && m.Val == core.Prepared && !m.Joined.Has(m.To.ID) {
			return core.Malformed(m, "the receiver is not in the joined set")
		}
		return checkValues(m, l)
	case core.MsgPhase1b:
		return checkValues(m, l)
	default: // the common checks are enough
	}
	return nil
}

// checkSet validates the joined set in a message about outcome v. role is the sender or the
// receiver.
func checkSet(m *core.Message, role core.Role, v core.Value, l *core.Layout) error {
	if role.Kind == core.RM && !isSetOf(m.Joined, role.ID, m.Members, v, l) {
		return core.Malformed(m, "invalid joined set")
	}
	return nil
}

// isSetOf reports whether a message about outcome v, to or from rm, can carry this joined set. A
// commit carries a set that contains rm. An abort carries no set, and neither does any message if
// there is no registrar.
func isSetOf(set core.Set, rm uint8, members core.Set, v core.Value, l *core.Layout) bool {
	if l.Registrars == 0 || v == core.Aborted {
		return set == 0
	}
	return set.Has(rm) && set&^members == 0
}

// checkPhase2a checks that a proposal comes from the owner of its ballot. Ballot 0 of an instance
// belongs to its resource manager or to the registrar. A higher ballot covers all instances, and
// belongs to a leader.
func checkPhase2a(m *core.Message, l *core.Layout) error {
	if err := checkValues(m, l); err != nil {
		return err
	}
	ins, all := m.Votes.Instances(), l.Registrars > 0
	switch {
	// Ballot 0 has one proposer in each instance. Mutant L16 lets a leader vote in it for an
	// unresponsive resource manager.
	case m.Bal == 0 && !isOwnValue(m),
		m.Bal > 0 && (m.From.Kind != core.Leader || l.LeaderOf(m.Bal) != m.From.ID):
		return core.Malformed(m, "the sender does not own the ballot")
	case m.Bal > 0 && (ins != m.Members || all != entryOf(m).isSet()):
		return core.Malformed(m, "an instance has no value")
	case m.Bal == 0 && l.Has(OptRelayed):
		return core.Malformed(m, "ballot 0 is not used when votes are relayed")
	}
	return nil
}

// isOwnValue reports whether m carries what its sender may propose in ballot 0: a resource
// manager's own vote, or the registrar's set.
func isOwnValue(m *core.Message) bool {
	switch m.From.Kind {
	case core.RM:
		return m.Votes.Instances() == core.SetOf(m.From.ID) && !entryOf(m).isSet()
	case core.Registrar:
		return m.Votes.Instances() == 0 && m.Val == core.Prepared
	default:
		return false
	}
}

func checkValues(m *core.Message, l *core.Layout) error {
	if !areValues(m.Votes, entryOf(m), m.Members, l) {
		return core.Malformed(m, "invalid instance values")
	}
	return nil
}

// areValues reports whether v and e are valid values for the participants' instances and the
// registrar's.
func areValues(v core.Votes, e entry, members core.Set, l *core.Layout) bool {
	if v.Prepared&v.Aborted != 0 || v.Instances()&^members != 0 {
		return false
	}
	switch e.val {
	case core.Prepared:
		return l.Registrars > 0 && e.joined != 0 && e.joined&^members == 0
	case core.Aborted:
		return l.Registrars > 0 && e.joined == 0
	default:
		return e == entry{}
	}
}

// Writes reports whether the record's role could have written it.
func (*rules) Writes(rec *core.Record, l *core.Layout) bool {
	ok := false
	switch rec.Type {
	case core.RecordVote:
		ok = isSet(rec, l) && rec.Val == core.Prepared
	case core.RecordJoin:
		ok = isSet(rec, l)
	case core.RecordAcceptor:
		ok = rec.Role.Kind == core.Acceptor && rec.Bal <= rec.MBal &&
			areValues(rec.Votes, entry{rec.Val, rec.Joined}, rec.Members, l)
	case core.RecordBallot:
		ok = rec.Role.Kind == core.Leader && rec.Bal > 0 && l.LeaderOf(rec.Bal) == rec.Role.ID
	case core.RecordForget:
		ok = rec.Role.Kind != core.RM
	default: // not of this protocol
	}
	return ok && rec.IsOfTx(l)
}

// isSet reports whether a record belongs to the registrar, and holds a valid joined set.
func isSet(rec *core.Record, l *core.Layout) bool {
	return rec.Role.Kind == core.Registrar &&
		areValues(core.Votes{}, entry{core.Prepared, rec.Joined}, rec.Members, l)
}
