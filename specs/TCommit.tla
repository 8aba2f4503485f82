------------------------------ MODULE TCommit ------------------------------
\* Atomic commitment, as a safety property that every commit protocol must refine.
\*
\* The problem is stated in section 2 of Gray and Lamport, Consensus on Transaction Commit (2006),
\* and the names of the stages and properties are theirs. This module formulates it as a life cycle
\* of one participant, and a rule for who blocks each move. It has the same states as theirs.

CONSTANT RM      \* the participants: resource managers
VARIABLE rmState \* the stage of each

Outcomes == {"aborted", "committed"}
Stages == Outcomes \cup {"prepared", "working"}

\* The life cycle: the stages that can follow each stage.
After == [working |-> {"aborted", "prepared"}, prepared |-> Outcomes,
          aborted |-> {}, committed |-> {}]

\* No participant enters a stage while any participant is in a stage that blocks it.
BlockedBy == [prepared |-> {}, aborted |-> {"committed"}, committed |-> {"aborted", "working"}]

Occupied == {rmState[r] : r \in RM}

Enter(r, stage) == rmState' = [rmState EXCEPT ![r] = stage]

TCInit == rmState \in [RM -> {"working"}]

TCNext ==
  \E r \in RM : \E stage \in After[rmState[r]] :
    BlockedBy[stage] \cap Occupied = {} /\ Enter(r, stage)

TCSpec == TCInit /\ [][TCNext]_rmState

TCTypeOK == DOMAIN rmState = RM /\ Occupied \subseteq Stages

\* Atomicity: the two outcomes never occur together.
TCConsistent == Outcomes \ Occupied # {}
=============================================================================
