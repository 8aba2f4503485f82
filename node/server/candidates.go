package server

import (
	"sync/atomic"

	"paxoscommit/core"
	"paxoscommit/core/paxoscommit"
	"paxoscommit/internal/link"
)

// If a query aborts a transaction whose votes never arrived, no server knows its participants: the
// query may be mistyped, and a restart loses it. So the leader awaits all 64 database numbers
// (paxoscommit.Protocol.AwaitAll), and this server answers for those that can hold no branch.

// maxRangesReached bounds the memory of reachedDatabases.byRange.
const maxRangesReached = 10_000

// reachedDatabases holds the databases that clients have named since the server started, without
// the retired ones. The atomic fields are also used outside the event loop.
type reachedDatabases struct {
	own     atomic.Uint64                    // of this server's clients
	ofPeer  [core.MaxAcceptors]atomic.Uint64 // what each peer has last reported
	byRange map[uint32]core.Set              // of recent clients, by ID range
}

func (r *reachedDatabases) add(h *link.Hello) {
	if r.all()&h.Retired != 0 { // mutant abort-awaits-retired-database
		r.retire(h.Retired)
	}
	r.own.Or(uint64(h.Reaches &^ h.Retired))
	if r.byRange == nil || len(r.byRange) >= maxRangesReached {
		r.byRange = map[uint32]core.Set{} // candidates is still right without the older ones
	}
	r.byRange[h.IDRange] |= h.Reaches &^ h.Retired
}

func (r *reachedDatabases) retire(databases core.Set) {
	r.own.And(^uint64(databases))
	for i := range r.ofPeer {
		r.ofPeer[i].And(^uint64(databases))
	}
	for idRange := range r.byRange {
		r.byRange[idRange] &^= databases
	}
}

func (r *reachedDatabases) all() core.Set {
	all := r.own.Load()
	for i := range r.ofPeer {
		all |= r.ofPeer[i].Load()
	}
	return core.Set(all)
}

// ownDatabases returns the databases that this server's clients have named. It tells its peers,
// because one that missed a client would answer for its databases, and so end the wait on all
// servers (mutant server-answers-for-database-of-peer).
func (s *server) ownDatabases() core.Set {
	return s.members.Databases() | core.Set(s.reached.own.Load())
}

// candidates returns the databases that may hold a branch of tx.
//
// Those of the client that began tx are enough, so a number that only a mistyped query names is no
// candidate (mutant mistyped-id-stays-open). If this server has not met that client, every database
// that it or a peer has heard of is one. That includes those of the query, because only a database
// with a catalog is on record, and a false alert is better than a stranded branch (mutant
// unknown-database-not-awaited).
func (s *server) candidates(tx core.TxID, queried core.Set) core.Set {
	if own := s.reached.byRange[link.RangeOf(tx)]; own != 0 {
		return own
	}
	return s.members.Databases() | s.reached.all() | queried
}

// isNeedlessAbort reports whether the leader sends m only because it does not know the
// participants, to a database that holds no branch.
func (s *server) isNeedlessAbort(m *core.Message) bool {
	if m.Type != core.MsgAbort || m.To.Kind != core.RM {
		return false
	}
	queried, ok := paxoscommit.Provisional(s.process.Machine(), m.From, m.Tx)
	return ok && !s.candidates(m.Tx, queried).Has(m.To.ID)
}

// acknowledge answers a needless abort in a later event, unless the leader has learned the
// participants by then.
func (s *server) acknowledge(abort core.Message) {
	s.host.Do(func() {
		if s.isNeedlessAbort(&abort) {
			s.process.Deliver(&core.Message{
				Type: core.MsgDone, Val: core.Aborted, From: abort.To, To: abort.From, Tx: abort.Tx,
				Members: abort.Members,
			})
		}
	})
}
