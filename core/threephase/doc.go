// Package threephase implements three-phase commit (Skeen, "Nonblocking Commit Protocols", SIGMOD
// 1981; Skeen and Stonebraker, "A Formal Model of Crash Recovery in a Distributed System", IEEE TSE
// 1983). It avoids the blocking of two-phase commit only if timeouts detect failures perfectly. A
// pre-commit phase between the votes and the commit tells every resource manager that all are
// prepared, so that the survivors can decide without the transaction manager.
//
//	core/internal/coordinator   step
//	tm.handleVote               all voted prepared: pre-commit; aborts as in package twophase
//	tm.handlePreCommitted       all live participants are pre-committed: commit
//	rm.handlePreCommit          log pre-commit, and acknowledge it
//	rm.takeOver                 apply the termination rule
//	rm.elect, rm.lead           the termination protocol: the lowest live participant coordinates
//	rm.proceed                  if some are pre-committed, pre-commit all and commit; else abort
//
// There are three termination rules for an in-doubt resource manager:
//
//	3pc            Skeen's termination protocol, with election. It is atomic with perfect timeouts
//	               and no partitions. It is then also non-blocking if all crashes are permanent,
//	               or none is.
//	3pc-course     Commit if pre-committed, otherwise wait. It is atomic, but blocks.
//	3pc-timeouts   Commit if pre-committed, otherwise abort. One crash between two pre-commits
//	               violates atomicity.
//
// A process waits for its peers one at a time, so that a timeout identifies the failed one, and it
// stops waiting only for that peer. A restarted resource manager suspects no one, because the
// others may have proceeded without it. For the same reason it asks the transaction manager before
// it aborts, and does not report its pre-commit to another coordinator.
package threephase
