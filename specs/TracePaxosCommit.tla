-------------------------- MODULE TracePaxosCommit --------------------------
\* Trace validation: does BundledPaxosCommit allow a run of the code? Trace has the events of one
\* transaction: one per step, in order. A module that extends this one defines Trace, and the
\* constants of PaxosCommit. A step of the machines that shows none of these events is a stutter.
\*
\*   [type |-> "vote", rm, val]        the vote of rm is durable
\*   [type |-> "outcome", rm, val]     the outcome at rm is durable
\*   [type |-> "acceptor", acc, mbal, bal, prepared, aborted]
\*                                     the promise of acc, and what it has accepted in ballot bal
\*                                     for which instances, are durable
\*   [type |-> "forget", acc]          acc has forgotten the transaction, durably
\*   [type |-> "phase1a", bal]         a leader has sent it
\*   [type |-> "phase2a", bal, prepared, aborted]
\*   [type |-> "decide", msg]          a process has sent Commit or Abort for the first time
\*
\* For the reader, the field at of an event says which step of the run showed it. A trace that is
\* not allowed leads to a deadlock: Trace[next] of the last state is the event that no step
\* explains.

EXTENDS BundledPaxosCommit, Sequences

CONSTANT Trace

VARIABLE next  \* the index of the next event

Value(e, r) ==
  IF r \in e.prepared THEN "prepared" ELSE IF r \in e.aborted THEN "aborted" ELSE "none"

\* The acceptor's record in event e is the one that follows from its history in instance r.
MatchesRecord(e, r) ==
  /\ Floor(r, e.acc) = e.mbal
  /\ IF accepted[r][e.acc] = {} THEN Value(e, r) = "none"
     ELSE Highest(accepted[r][e.acc]) = e.bal /\ proposal[r][e.bal] = Value(e, r)

\* A step of the specification that explains event e.
Explains(e) ==
  \/ /\ e.type = "vote"
     /\ Vote(e.rm, e.val) /\ UNCHANGED forgotten
  \/ /\ e.type = "outcome"
     /\ (Apply(e.rm, e.val) /\ UNCHANGED forgotten) \/ RMLearn(e.rm)
     /\ rmState'[e.rm] = e.val
  \/ /\ e.type = "acceptor"
     /\ BundledPhase1b(e.acc) \/ BundledPhase2bVotes(e.acc) \/ BundledPhase2b(e.acc)
     /\ \A r \in RM : MatchesRecord(e, r)'
  \/ /\ e.type = "forget"
     /\ Forget(e.acc)
  \/ /\ e.type = "phase1a"
     /\ e.bal > 0 /\ BundledPhase1a(e.bal)
  \/ /\ e.type = "phase2a"
     /\ BundledPhase2a(e.bal)
     /\ \A r \in RM : proposal'[r][e.bal] = Value(e, r)
  \/ /\ e.type = "decide"
     /\ (\E b \in Ballot : BundledDecide(b)) \/ (\E r \in RM : ShortCircuit(r))
     /\ (IF e.msg = "Commit" THEN "committed" ELSE "aborted") \in announced'

TraceInit == BundledInit /\ next = 1

TraceNext ==
  \/ /\ next <= Len(Trace)
     /\ next' = next + 1
     /\ \E e \in {Trace[next]} : Explains(e)  \* bound, so that a prime does not reach next
  \/ /\ next > Len(Trace)
     /\ UNCHANGED <<bundledVars, next>>

TraceSpec == TraceInit /\ [][TraceNext]_<<bundledVars, next>>

Consistent == TCConsistent
Refinement == TCSpec
=============================================================================
