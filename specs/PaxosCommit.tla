---------------------------- MODULE PaxosCommit ----------------------------
\* Paxos Commit: one instance of Paxos for each participant's vote. It refines TCommit.
\*
\* The algorithm and the names of its steps are from section 4 of Gray and Lamport, Consensus on
\* Transaction Commit (2006). This formulation has no messages and no acceptor memory. The state is
\* the history of each instance, which only grows, and from which both can be derived. So its states
\* correspond one-to-one to those of the paper's module.
\*
\* A process may act on a fact of the history at any later time, repeatedly, or never. That covers
\* delay, duplication and loss. Leaders are anonymous. Ballot 0 of an instance belongs to its
\* participant, and needs no phase 1.

EXTENDS TCommit, Integers

CONSTANTS
  Ballot,    \* natural numbers
  Acceptor,  \* shared by all instances
  Majority   \* the quorums

ASSUME BallotsStartAtZero == Ballot \in SUBSET Nat /\ {0} \subseteq Ballot
ASSUME QuorumsIntersect == \A p, q \in Majority : \E a \in Acceptor : a \in p \cap q

\* An instance is named after its participant, r.
VARIABLES
  opened,    \* opened[r]: the ballots for which a leader has requested promises (phase 1a)
  promised,  \* promised[r][a]: the ballots that acceptor a has promised (phase 1b)
  proposal,  \* proposal[r][b]: the vote proposed in ballot b, or "none" (phase 2a)
  accepted,  \* accepted[r][a]: the ballots whose proposal a has accepted (phase 2b)
  announced  \* the outcomes that a leader has sent

leaderVars == <<opened, proposal, announced>>
acceptorVars == <<promised, accepted>>

PCInit ==
  /\ TCInit
  /\ opened = [r \in RM |-> {}]
  /\ promised = [r \in RM |-> [a \in Acceptor |-> {}]]
  /\ proposal = [r \in RM |-> [b \in Ballot |-> "none"]]
  /\ accepted = promised
  /\ announced = {}

\* ---- What follows from the history

Highest(ballots) == CHOOSE b \in ballots : \A c \in ballots : c <= b

\* The lowest ballot in which a may still accept: mbal in the paper and in the code.
Floor(r, a) == Highest({0} \cup promised[r][a] \cup accepted[r][a])

HasPromised(q, r, b) == \A a \in q : b \in promised[r][a]

\* The ballots below b in which a member of q has accepted. Their promises of b freeze this set, so
\* it is what they reported.
Reported(q, r, b) == {c \in UNION {accepted[r][a] : a \in q} : c < b}

\* The vote that the leader of b must propose. Only r itself may claim that it has prepared.
SafeVote(q, r, b) ==
  IF Reported(q, r, b) = {} THEN "aborted" ELSE proposal[r][Highest(Reported(q, r, b))]

Chosen(r, b, vote) == proposal[r][b] = vote /\ \E q \in Majority : \A a \in q : b \in accepted[r][a]

\* ---- A participant

Propose(r, b, vote) ==
  /\ proposal[r][b] = "none"
  /\ proposal' = [proposal EXCEPT ![r][b] = vote]
  /\ UNCHANGED <<opened, announced, acceptorVars>>

Vote(r, vote) == rmState[r] = "working" /\ Enter(r, vote) /\ Propose(r, 0, vote)
RMPrepare(r) == Vote(r, "prepared")
RMChooseToAbort(r) == Vote(r, "aborted")

Apply(r, outcome) ==
  outcome \in announced /\ Enter(r, outcome) /\ UNCHANGED <<leaderVars, acceptorVars>>
RMRcvCommitMsg(r) == Apply(r, "committed")
RMRcvAbortMsg(r) == Apply(r, "aborted")

RMStep(r) == RMPrepare(r) \/ RMChooseToAbort(r) \/ RMRcvCommitMsg(r) \/ RMRcvAbortMsg(r)

\* ---- A leader

Phase1a(b, r) ==
  /\ b > 0
  /\ opened' = [opened EXCEPT ![r] = @ \cup {b}]
  /\ UNCHANGED <<rmState, proposal, announced, acceptorVars>>

Phase2a(b, r) ==
  \E q \in Majority : HasPromised(q, r, b) /\ Propose(r, b, SafeVote(q, r, b)) /\ UNCHANGED rmState

Announce(outcome) ==
  announced' = announced \cup {outcome} /\ UNCHANGED <<rmState, opened, proposal, acceptorVars>>

Decide ==
  \/ (\E r \in RM : \E b \in Ballot : Chosen(r, b, "aborted")) /\ Announce("aborted")
  \/ (\A r \in RM : \E b \in Ballot : Chosen(r, b, "prepared")) /\ Announce("committed")

\* ---- An acceptor

Phase1b(a, b, r) ==
  /\ b \in opened[r] /\ b > Floor(r, a)
  /\ promised' = [promised EXCEPT ![r][a] = @ \cup {b}]
  /\ UNCHANGED <<rmState, leaderVars, accepted>>

Phase2b(a, b, r) ==
  /\ proposal[r][b] # "none" /\ b >= Floor(r, a)
  /\ accepted' = [accepted EXCEPT ![r][a] = @ \cup {b}]
  /\ UNCHANGED <<rmState, leaderVars, promised>>

\* ---- The protocol

BallotStep(b, r) ==
  Phase1a(b, r) \/ Phase2a(b, r) \/ \E a \in Acceptor : Phase1b(a, b, r) \/ Phase2b(a, b, r)

PCNext == Decide \/ \E r \in RM : RMStep(r) \/ \E b \in Ballot : BallotStep(b, r)

PCSpec == PCInit /\ [][PCNext]_<<rmState, leaderVars, acceptorVars>>

PCTypeOK ==
  /\ TCTypeOK
  /\ opened \in [RM -> SUBSET Ballot]
  /\ promised \in [RM -> [Acceptor -> SUBSET Ballot]]
  /\ proposal \in [RM -> [Ballot -> {"none", "aborted", "prepared"}]]
  /\ accepted \in [RM -> [Acceptor -> SUBSET Ballot]]
  /\ announced \subseteq Outcomes
=============================================================================
