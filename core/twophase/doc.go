// Package twophase implements two-phase commit (2PC) as in section 3.2 of Gray and Lamport,
// "Consensus on Transaction Commit" (ACM TODS 31(1), 2006), with presumed abort (Mohan, Lindsay and
// Obermarck, "Transaction Management in the R* Distributed Database Management System", ACM TODS
// 11(4), 1986). It is a blocking protocol: if the transaction manager fails permanently, prepared
// resource managers stay in doubt forever.
//
//	core/internal/coordinator        TwoPhase.tla                   paper
//	rm.handleRequest, rm.handleVote  RMPrepare, RMChooseToAbort     3.2: the first prepares unasked
//	tm.handleVote                    TMRcvPrepared                  3.2: Prepare to all others
//	tm.decide                        TMCommit, TMAbort              3.2: durable, then Commit to all
//	rm.handleOutcome                 RMRcvCommitMsg, RMRcvAbortMsg  3.2
//
// A commit takes 3N-1 messages, N+1 forced writes before the outcome is sent, and four message
// delays. With the transaction manager on the first resource manager's node, it takes 3N-3 messages
// and three delays.
//
// # Durability
//
//	record    is durable
//	vote      before it is sent
//	outcome   at a resource manager: before its resource applies it
//	outcome   at the transaction manager: before any Commit
//	ballot    at the transaction manager, on each restart: the incarnation number
//	forget    before any message reports the transaction as forgotten
//
// A resource manager writes these records only with the option cooperative. Otherwise it logs
// nothing, and the prepared transaction in its database is its vote.
//
// # Presumed abort
//
// The transaction manager does not log an abort, and needs no acknowledgment of one, because after
// a crash a transaction with no record is presumed to be aborted. It keeps a commit until every
// resource manager has acknowledged it. Messages can be duplicated and delayed, so a vote from
// before a crash must not begin the transaction anew. The transaction manager therefore counts its
// incarnations, and puts the number in each message. A vote names the incarnation that its sender
// knew, and is valid only in that incarnation. An in-doubt resource manager repeats its vote to
// query the outcome. One kind of abort is logged: the abort of a transaction that was queried
// before any vote arrived.
//
// # Cooperative termination
//
// With the option cooperative, an in-doubt resource manager that times out asks the other
// participants (Bernstein, Hadzilacos and Goodman, "Concurrency Control and Recovery in Database
// Systems", section 7.4). A participant that knows the outcome reports it. One that has not voted
// aborts, and reports that. If all live participants are in doubt, they block.
package twophase
