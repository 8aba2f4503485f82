package harness

import (
	"errors"
	"fmt"
	"slices"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/driver"
	"paxoscommit/internal/finding"
)

var errLossyCompaction = errors.New("recovers a different state from its compacted log")

// reportRecovery reports that node n has failed to recover from its log.
func (s *nodes) reportRecovery(n core.NodeID, err error) {
	var f finding.Finding
	if errors.Is(err, errLossyCompaction) {
		f = finding.Finding{Kind: finding.LossyCompaction, Node: n}
	}
	s.monitor.Found(checker.Contract, f, err.Error())
}

// checkPrefixes checks that x could restart after compacting any prefix of its encoded log. It
// leaves the run unchanged.
//
// A restart for each prefix would cost quadratic time. But machines are deterministic: if a summary
// restores the same state as its prefix, the rest of the log cannot tell them apart. So only the
// other prefixes, and the whole log, need a restart. The time is linear unless the summary grows
// with the log.
func (s *nodes) checkPrefixes(n core.NodeID, x *node) {
	other := s.emptyNode(n)
	for _, oldest := range append(s.lossyPrefixes(n, x), len(x.ends)) {
		s.cfg.progress()
		other.bytesLog = x.bytesLog
		other.spare = bytesLog{} // compact writes only to the spare log, which must not be that of x
		if err := other.boot(&s.cfg.Layout, n, oldest, &s.summary, &driver.Output{}); err != nil {
			s.reportRecovery(n, err)
			return
		}
	}
}

// lossyPrefixes returns the lengths of the proper prefixes of x's log whose summary does not
// restore their state.
func (s *nodes) lossyPrefixes(n core.NodeID, x *node) (lengths []int) {
	length := 1
	defer func() {
		if recover() != nil { // the restart from this prefix reports the machine's panic
			lengths = append(lengths, length)
		}
	}()
	plain, compacted := s.emptyNode(n), s.emptyNode(n)
	replayPlain, replayCompacted := plain.Replay(), compacted.Replay()
	s.summary.Reset(&plain.Node)
	var want, got []byte
	for ; length < len(x.ends); length++ {
		s.cfg.progress() // a long log of a slow machine is no hang
		last := x.entry(length - 1)
		err := errors.Join(replayPlain(last), s.summary.Take(last))
		compacted.Reset(&s.cfg.Layout, n)
		s.summary.Give(func(entry []byte) { err = errors.Join(err, replayCompacted(entry)) })
		want = plain.appendRecovered(want[:0], &s.cfg.Layout)
		got = compacted.appendRecovered(got[:0], &s.cfg.Layout)
		if err != nil || !slices.Equal(want, got) {
			lengths = append(lengths, length)
		}
	}
	return lengths
}

// emptyNode returns a node outside the run, with the roles of n and an empty log.
func (s *nodes) emptyNode(n core.NodeID) *node {
	x := &node{}
	x.Machine = s.cfg.Protocol.New()
	x.InLog, x.Opening = s.cfg.InLog, s.cfg.Opening
	x.Reset(&s.cfg.Layout, n)
	return x
}

// checkCompaction checks that x, which has just replayed its log, would recover the same state from
// the compacted and encoded log. Only runs with InLog restart from such a log, and a protocol that
// retains outcomes has none. Mutants N20 and N21 need this check.
func (s *nodes) checkCompaction(n core.NodeID, x *node) {
	defer func() {
		if r := recover(); r != nil {
			s.monitor.Broken(checker.Contract, DescribePanic(r))
		}
	}()
	var summary driver.Summary
	for _, rec := range x.records {
		summary.Add(&driver.Entry{Type: driver.EntryRecord, Record: rec})
	}
	other := driver.Node{Machine: s.cfg.Protocol.New()}
	other.Reset(&s.cfg.Layout, n)
	replay := other.Replay()
	var err error
	summary.Give(func(entry []byte) { err = errors.Join(err, replay(entry)) })
	switch {
	case err != nil:
		s.monitor.Broken(checker.Contract, fmt.Sprintf("%v cannot replay its compacted log: %v", n, err))
	case !slices.Equal(x.Machine.AppendKey(nil), other.Machine.AppendKey(nil)):
		s.reportRecovery(n, fmt.Errorf("%v %w (see core.Record)", n, errLossyCompaction))
	}
}
