; Outcome catch-up derives the true outcome of a finished transaction, although it starts no ballot
; and reads each acceptor at a different time. This file extends PaxosCommit.smt2:
; `cat PaxosCommit.smt2 CatchUp.smt2 | z3 -in` answers "unsat" to every query.
;
; In state s a peer lists the transaction as finished. Then each acceptor of majority Q reports, in
; some state between s and t. In t the replacement server concludes. The set of participants is
; fixed and known. An outcome that a peer passes on from its own catch-up is true by the same proof.
;
; The theorem is: if (Ended s) and HasReports, then concludesCommit exactly if (isCommit s). z3
; proves it for an arbitrary instance r. The last step is on paper: after a commit, apply TopIsSafe
; and CommitIsConcluded to every instance; after an abort, apply TopIsSafe and AbortIsConcluded to
; the instance that isAbort names.

(declare-fun Q () Majority)

; The report of an acceptor: one ballot, and the votes that it has accepted in that ballot
(declare-fun saidBallot (Acceptor Ballot) Bool)
(declare-fun saidVote (Acceptor RM Vote) Bool)

; paxoscommit.Ended
(define-fun Ended ((s State)) Bool (or (isCommit s) (isAbort s)))

; acceptor.recall, in state u. An acceptor stores one ballot b for all instances, and only ballot
; zero may lack votes: OneBallot in BundledPaxosCommit.tla.
(define-fun hasVote ((a Acceptor) (i RM)) Bool (or (saidVote a i prepared) (saidVote a i aborted)))
(define-fun Recall ((u State) (a Acceptor) (b Ballot)) Bool (and
  (not (forgotten u a))
  (forall ((i RM) (v Vote)) (= (saidVote a i v) (accepted u i a b v)))
  (forall ((i RM) (c Ballot)) (= (balFrom u i a c) (and (hasVote a i) (le c b))))
  (forall ((i RM)) (or (= b zero) (hasVote a i)))))

; What a report says about s and t, whenever it was taken
(define-fun ReportIsCurrent ((a Acceptor) (b Ballot)) Bool (and
  (forall ((i RM) (v Vote)) (=> (saidVote a i v) (sent2b t i a b v)))
  (forall ((i RM) (c Ballot) (v Vote)) (=> (sent2b s i a c v) (and (hasVote a i) (le c b))))
  (forall ((i RM)) (or (= b zero) (hasVote a i)))))

; paxoscommit.Conclude unites the votes of the highest reported ballot. If they do not show a
; commit, the outcome is abort.
(declare-fun top () Ballot)
(define-fun HasReports () Bool (and
  (forall ((a Acceptor)) (=> (in a Q) (exists ((b Ballot)) (saidBallot a b))))
  (forall ((a Acceptor) (b Ballot)) (=> (saidBallot a b) (and (ReportIsCurrent a b) (le b top))))
  (exists ((a Acceptor)) (saidBallot a top))))
(define-fun showsPrepared ((i RM)) Bool
  (exists ((a Acceptor)) (and (saidBallot a top) (saidVote a i prepared))))
(define-fun concludesCommit () Bool (forall ((i RM)) (showsPrepared i)))

; ---- The proof: each (assert (not ...)) must be unsat --------------------------------------------

(declare-fun u () State)
(declare-fun x () Acceptor)
(declare-fun bal () Ballot)

; Grows holds for each step, and so between any state and a later one.
(push 1) (echo "GrowsIsTransitive")
(assert (not (=> (and (Grows s u) (Grows u t)) (Grows s t)))) (check-sat) (pop 1)
(push 1) (echo "ReportIsCurrent")
(assert (not (=> (and (Grows s u) (Grows u t) (MemoryIsLast u) (Recall u x bal))
  (ReportIsCurrent x bal)))) (check-sat) (pop 1)

; The highest reported ballot is no lower than one that has chosen, so its proposal agrees. r and
; vote are arbitrary, so what is proved for them holds for all.
(declare-fun r () RM)
(declare-fun vote () Vote)
(define-fun TopHasOnly ((v Vote)) Bool (forall ((w Vote)) (=> (sent2a t r top w) (= v w))))
(define-fun TopIsHighest () Bool (forall ((a Acceptor) (c Ballot))
  (=> (and (in a Q) (sent2b s r a c vote)) (le c top))))
(push 1) (echo "TopIsHighest")
(assert (not (=> HasReports TopIsHighest))) (check-sat) (pop 1)
(push 1) (echo "TopIsSafe")
(assert (not (=> (and (Grows s t) (OneProposal t) (AcceptedIsProposed t) (ProposalIsSafe t)
  TopIsHighest (chosen s r vote)) (TopHasOnly vote)))) (check-sat) (pop 1)

; The goal. After a commit every instance has chosen prepared, and the reports show that for each.
(push 1) (echo "CommitIsConcluded")
(assert (not (=> (and (AcceptedIsProposed t) HasReports (chosen s r prepared) (TopHasOnly prepared))
  (showsPrepared r)))) (check-sat) (pop 1)

; After an abort some instance has chosen aborted, or its participant has voted so.
(push 1) (echo "AbortIsConcluded")
(assert (not (=> (and (Grows s t) (OneProposal t) (PreparedIsOwnVote t) (AcceptedIsProposed t)
  HasReports (or (TopHasOnly aborted) (sent2a s r zero aborted))) (not concludesCommit))))
(check-sat) (pop 1)
