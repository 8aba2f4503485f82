// Package tla converts runs of Paxos Commit into traces for trace validation, one per transaction.
// [specs.Proof.Check] checks each event against the steps that z3 proves safe, and TLC checks it
// against BundledPaxosCommit.tla.
//
//	in a run                                        event
//	record vote, outcome of a resource manager      vote, outcome
//	record join, vote of the registrar              join, vote of resource manager 0
//	record of an acceptor                           acceptor
//	record forget of an acceptor                    forget
//	phase 1a is sent                                phase1a
//	phase 2a of a ballot above 0 is sent            phase2a
//	a resource manager or leader sends Commit or
//	Abort to any role but a database                decide
//	a replacement server catches up on an outcome   decide
//	any role sends Forget or Forgotten              over
//
// A record counts once it is durable, because until then a crash undoes it. A step without any of
// these events is a stuttering step of the specification. A retransmission is not a new event, and
// neither is forgetting a transaction again under a higher low-water mark.
package tla
