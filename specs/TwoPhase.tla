------------------------------ MODULE TwoPhase ------------------------------
\* Two-phase commit with one transaction manager (TM). It refines TCommit.
\*
\* The algorithm and the names of its steps are from section 3 of Gray and Lamport, Consensus on
\* Transaction Commit (2006). This formulation has no messages. It tracks how far each vote has
\* come, and a participant may read the TM's decision at any time, repeatedly, or never. That covers
\* delay, duplication and loss. Its states correspond one-to-one to those of the paper's module.
\*
\* Participants prepare unasked. A vote to abort is not sent: the TM needs no reason to abort.

EXTENDS TCommit

VARIABLES
  vote,     \* vote[r]: r's vote to commit is "unsent", "sent", or "counted" by the TM
  decision  \* of the TM: "open", or an outcome

TPInit == TCInit /\ vote \in [RM -> {"unsent"}] /\ decision = "open"

Advance(r, progress) == vote' = [vote EXCEPT ![r] = progress]

\* ---- A participant

EndWork(r, stage) == rmState[r] = "working" /\ Enter(r, stage) /\ UNCHANGED decision
RMPrepare(r) == EndWork(r, "prepared") /\ Advance(r, "sent")
RMChooseToAbort(r) == EndWork(r, "aborted") /\ UNCHANGED vote

Apply(r, outcome) == decision = outcome /\ Enter(r, outcome) /\ UNCHANGED <<vote, decision>>
RMRcvCommitMsg(r) == Apply(r, "committed")
RMRcvAbortMsg(r) == Apply(r, "aborted")

RMStep(r) == RMPrepare(r) \/ RMChooseToAbort(r) \/ RMRcvCommitMsg(r) \/ RMRcvAbortMsg(r)

\* ---- The transaction manager, which stops once it has decided

TMRcvPrepared(r) == vote[r] # "unsent" /\ Advance(r, "counted") /\ UNCHANGED decision

Record(outcome) == decision' = outcome /\ UNCHANGED vote
TMCommit == vote \in [RM -> {"counted"}] /\ Record("committed")
TMAbort == Record("aborted")

TMStep ==
  /\ decision = "open"
  /\ (\E r \in RM : TMRcvPrepared(r)) \/ TMAbort \/ TMCommit
  /\ UNCHANGED rmState

\* ---- The protocol

TPNext == TMStep \/ \E r \in RM : RMStep(r)

TPSpec == TPInit /\ [][TPNext]_<<rmState, vote, decision>>

TPTypeOK ==
  /\ TCTypeOK
  /\ vote \in [RM -> {"unsent", "sent", "counted"}]
  /\ decision \in Outcomes \cup {"open"}
=============================================================================
