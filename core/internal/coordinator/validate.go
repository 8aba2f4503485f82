package coordinator

import "paxoscommit/core"

// Senders returns the allowed senders of each message type.
func (r *Rules) Senders(l *core.Layout) core.Senders {
	s := core.Senders{
		core.RM: {
			core.MsgRequest:   core.FromClient,
			core.MsgPrepare:   core.FromTM,
			core.MsgVote:      core.FromResource,
			core.MsgFound:     core.FromResource,
			core.MsgCommit:    core.FromTM,
			core.MsgAbort:     core.FromTM,
			core.MsgDone:      core.FromResource,
			core.MsgForget:    core.FromTM,
			core.MsgForgotten: core.FromTM,
		},
		core.TM: {
			core.MsgQuery:     core.FromClient | core.FromRM,
			core.MsgVote:      core.FromRM,
			core.MsgDone:      core.FromRM,
			core.MsgForgotten: core.FromRM,
		},
	}
	if r.ThreePhase {
		s[core.RM][core.MsgPreCommit] = core.FromTM
		s[core.TM][core.MsgPreCommitted] = core.FromRM
	}
	inDoubt := r.with(l).InDoubt
	if inDoubt == Asks || inDoubt == Terminates {
		s[core.RM][core.MsgAskState], s[core.RM][core.MsgState] = core.FromRM, core.FromRM
	}
	if inDoubt == Terminates {
		s[core.TM][core.MsgAskState] = core.FromRM
		s[core.RM][core.MsgState] |= core.FromTM
		for _, t := range [...]core.MsgType{
			core.MsgCommit, core.MsgAbort, core.MsgPreCommit, core.MsgPreCommitted, core.MsgQuery,
		} {
			s[core.RM][t] |= core.FromRM
		}
	}
	return s
}

// CheckMessage validates the state in a MsgState.
func (r *Rules) CheckMessage(m *core.Message, _ *core.Layout) error {
	known := m.Val == core.Prepared || m.Val == core.Committed || m.Val == core.Aborted ||
		m.Val == core.Precommitted && r.ThreePhase
	if m.Type == core.MsgState && !known {
		return core.Malformed(m, "invalid state")
	}
	return nil
}

// Writes reports whether the record's role could have written it.
func (r *Rules) Writes(rec *core.Record, l *core.Layout) bool {
	ok := false
	if rules := r.with(l); rec.Role.Kind == core.RM && !rules.keepLogs() {
		return false
	}
	switch rec.Type {
	case core.RecordVote:
		ok = rec.Role.Kind == core.RM && (rec.Val == core.Prepared || rec.Val == core.Aborted)
	case core.RecordOutcome:
		ok = rec.Val == core.Committed || rec.Val == core.Aborted
	case core.RecordForget:
		ok = true
	case core.RecordPreCommit:
		ok = r.ThreePhase
	case core.RecordBallot: // the transaction manager's incarnation; no transaction
		return rec.Role.Kind == core.TM && rec.Tx == core.TxID{} && rec.Members == 0
	default: // not of this protocol
	}
	return ok && rec.IsOfTx(l)
}
