------------------------- MODULE BundledPaxosCommit -------------------------
\* Paxos Commit as core/paxoscommit implements it, with what section 4 of the paper allows
\* beyond PaxosCommit: bundles, relayed votes, the abort short-circuit, Faster Paxos Commit; and
\* with forgetting.
\*
\* All instances of a transaction share its ballots. A leader's phase 1a and 2a cover every
\* instance at once, and so do an acceptor's responses; only ballot 0, in which each resource manager
\* proposes for itself, is accepted piece by piece, in bundles. So an acceptor has one promise, and
\* one ballot in which it has accepted, for all instances: OneBallot.
\*
\* The variables are those of PaxosCommit. A step here is a sequence of steps there, with four
\* exceptions: a vote that a leader proposes, ShortCircuit, RMLearn and Forget.

EXTENDS PaxosCommit

VARIABLE forgotten  \* the acceptors that have forgotten the transaction

bundledVars == <<rmState, leaderVars, acceptorVars, forgotten>>

BundledTypeOK == PCTypeOK /\ forgotten \subseteq Acceptor

BundledInit == PCInit /\ forgotten = {}

\* ---- A leader

BundledPhase1a(b) ==
  /\ opened' = [r \in RM |-> opened[r] \cup {b}]
  /\ UNCHANGED <<rmState, proposal, announced, acceptorVars, forgotten>>

\* Propose in every instance, with the promises of one majority. In a free instance, a leader that
\* has received the participant's vote may relay it.
BundledPhase2a(b) ==
  \E q \in Majority :
    /\ \A r \in RM : proposal[r][b] = "none" /\ HasPromised(q, r, b)
    /\ \E relayed \in SUBSET {r \in RM : Reported(q, r, b) = {} /\ proposal[r][0] = "prepared"} :
         proposal' = [r \in RM |->
           [proposal[r] EXCEPT ![b] = IF r \in relayed THEN "prepared" ELSE SafeVote(q, r, b)]]
    /\ UNCHANGED <<rmState, opened, announced, acceptorVars, forgotten>>

\* ---- An acceptor

\* The instances whose vote of ballot 0 a may still accept.
Acceptable(a) == {r \in RM : proposal[r][0] # "none" /\ promised[r][a] \cup accepted[r][a] = {}}

\* A history, promised or accepted, after a has added ballot b in some instances.
Extended(history, a, b, instances) ==
  [r \in RM |-> IF r \in instances THEN [history[r] EXCEPT ![a] = @ \cup {b}] ELSE history[r]]

Accept(a, b, bundle) ==
  /\ a \notin forgotten
  /\ accepted' = Extended(accepted, a, b, bundle)
  /\ UNCHANGED <<rmState, leaderVars, forgotten>>

\* Promise, in every instance. a first accepts the votes of ballot 0 that it has buffered for a
\* bundle, and the promise reports them.
BundledPhase1b(a) ==
  \E b \in Ballot :
    /\ \A r \in RM : b \in opened[r] /\ b > Floor(r, a)
    /\ \E bundle \in SUBSET Acceptable(a) : Accept(a, 0, bundle)
    /\ promised' = Extended(promised, a, b, RM)

\* Accept in ballot 0 a bundle of the votes that have arrived.
BundledPhase2bVotes(a) ==
  \E bundle \in SUBSET Acceptable(a) \ {{}} : Accept(a, 0, bundle) /\ UNCHANGED promised

\* Accept what a leader proposes in every instance.
BundledPhase2b(a) ==
  \E b \in Ballot \ {0} :
    /\ \A r \in RM : proposal[r][b] # "none" /\ b >= Floor(r, a)
    /\ Accept(a, b, RM) /\ UNCHANGED promised

\* ---- The outcome

\* What a learner makes of one ballot.
Outcome(b) ==
  IF \E r \in RM : Chosen(r, b, "aborted") THEN "aborted"
  ELSE IF \A r \in RM : Chosen(r, b, "prepared") THEN "committed"
  ELSE "none"

BundledDecide(b) == Outcome(b) # "none" /\ Announce(Outcome(b)) /\ UNCHANGED forgotten

\* A participant that voted aborted says so directly: no other process could have proposed
\* prepared in its instance.
ShortCircuit(r) == proposal[r][0] = "aborted" /\ Announce("aborted") /\ UNCHANGED forgotten

\* Faster Paxos Commit: a participant learns from the acceptors itself what ballot 0 chose.
RMLearn(r) ==
  Outcome(0) # "none" /\ Enter(r, Outcome(0)) /\ UNCHANGED <<leaderVars, acceptorVars, forgotten>>

\* An acceptor forgets the transaction once every participant has its outcome. After that it takes
\* part in no ballot, because it still knows that the transaction is finished. Its history stays,
\* because its messages may be in flight.
Forget(a) ==
  /\ a \notin forgotten /\ Occupied \subseteq Outcomes
  /\ forgotten' = forgotten \cup {a}
  /\ UNCHANGED <<rmState, leaderVars, acceptorVars>>

\* ---- The protocol

BundledNext ==
  \/ \E r \in RM : (RMStep(r) /\ UNCHANGED forgotten) \/ ShortCircuit(r) \/ RMLearn(r)
  \/ \E b \in Ballot \ {0} : BundledPhase1a(b) \/ BundledPhase2a(b)
  \/ \E b \in Ballot : BundledDecide(b)
  \/ \E a \in Acceptor :
       BundledPhase1b(a) \/ BundledPhase2bVotes(a) \/ BundledPhase2b(a) \/ Forget(a)

BundledSpec == BundledInit /\ [][BundledNext]_bundledVars

\* An acceptor's history is the same in all instances; only in ballot 0 may votes be missing.
OneBallot ==
  \A a \in Acceptor, r, other \in RM :
    /\ promised[r][a] = promised[other][a]
    /\ accepted[r][a] \ {0} = accepted[other][a] \ {0}
=============================================================================
