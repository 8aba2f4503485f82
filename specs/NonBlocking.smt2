; Paxos Commit does not block: every prepared branch is eventually resolved, with any finite number
; of resource managers and acceptors. No other resource manager has to vote. This file extends
; PaxosCommit.smt2: `cat PaxosCommit.smt2 NonBlocking.smt2 | z3 -in` answers "unsat" to every query.
;
; It assumes that some ballot B is the highest that is ever started, that no acceptor of some
; majority Q forgets while the branch is prepared, and weak fairness of each task below.
;
; The proof is a ranking argument. The rank of a state is its set of open tasks. z3 shows:
;
;   1. No step reopens a task (RankDoesNotGrow).
;   2. While a branch is prepared, some open task is ready (SomeTaskIsReady).
;   3. A ready task stays ready until it is done (ReadyIsStable, AbortIsStable, CommitIsStable).
;   4. A ready task is enabled: a successor, given explicitly, is a step and does the task (Can...).
;
; Four steps are on paper:
;
;   a. There are finitely many tasks, so by 1 the rank is eventually constant. If the branch stayed
;      prepared, then by 2 to 4 a task would be enabled forever and never done, which is not fair.
;   b. The successors of 4 exist, because each only defines the variables of t in terms of s.
;   c. A reachable state has finitely many reports, so one of them is the highest (HasHighest).
;   d. The obligations are chained: what one proves for arbitrary constants, the next uses for all.

(declare-fun B () Ballot)
(declare-fun Q () Majority)
(assert (lt zero B))
(define-fun Calm ((s State)) Bool (and
  (forall ((i RM) (b Ballot)) (=> (sent1a s i b) (le b B)))
  (forall ((a Acceptor)) (=> (in a Q) (not (forgotten s a))))))

; These are arbitrary, so what is proved for them holds for all. That keeps the queries decidable.
(declare-fun r () RM)
(declare-fun x () Acceptor)
(declare-fun low () Ballot)
(declare-fun vote () Vote)

; ---- Two more invariants -------------------------------------------------------------------------

(define-fun NothingAbove ((s State)) Bool (forall ((i RM) (a Acceptor) (b Ballot) (v Vote)) (and
  (not (mbalAbove s i a B)) (=> (or (sent1b s i a b) (sent2a s i b v)) (le b B)))))
(define-fun hasValue ((s State) (i RM) (a Acceptor) (c Ballot)) Bool (=> (reportFrom s i a B c)
  (exists ((d Ballot) (v Vote)) (and (le c d) (reported s i a B d v)))))
(define-fun ReportHasValue ((s State)) Bool (and (hasValue s r x low)
  (=> (balFrom s r x low) (exists ((d Ballot) (v Vote)) (and (le low d) (accepted s r x d v))))))

(define-fun HasHighest ((s State)) Bool (or
  (forall ((a Acceptor) (c Ballot) (v Vote)) (not (and (in a Q) (reported s r a B c v))))
  (exists ((a Acceptor) (c Ballot) (v Vote)) (and (in a Q) (reported s r a B c v)
    (forall ((y Acceptor) (d Ballot) (w Vote))
      (=> (and (in y Q) (reported s r y B d w)) (le d c)))))))

; ---- The tasks: when each is done, when it is ready, and its successor for r and x ---------------

(define-fun isHere ((i RM) (a Acceptor)) Bool (and (= i r) (= a x)))
(define-fun joinsB ((s State) (t State)) Bool (and
  (forall ((i RM) (a Acceptor) (c Ballot))
    (= (mbalAbove t i a c) (ite (isHere i a) (lt c B) (mbalAbove s i a c))))
  (= (forgetful t) (forgetful s)) (sameRMs s t) (sameLeaders s t)))

; The leader asks for promises: leader.takeOver. This task is always ready.
(define-fun asked ((s State) (i RM)) Bool (sent1a s i B))
(define-fun afterAsk ((s State) (t State)) Bool (and
  (forall ((i RM) (c Ballot)) (= (sent1a t i c) (or (sent1a s i c) (and (= i r) (= c B)))))
  (= (msgs2a t) (msgs2a s)) (= (outcome t) (outcome s)) (sameRMs s t) (sameAcceptors s t)))

; An acceptor of Q promises: acceptor.handlePhase1a.
(define-fun promised ((s State) (i RM) (a Acceptor)) Bool (sent1b s i a B))
(define-fun readyToPromise ((s State) (i RM) (a Acceptor)) Bool (and (in a Q) (asked s i)))
(define-fun afterPromise ((s State) (t State)) Bool (and
  (forall ((i RM) (a Acceptor) (m Ballot) (c Ballot) (v Vote))
    (let ((new (and (isHere i a) (= m B)))) (and
      (= (sent1b t i a m) (or (sent1b s i a m) new))
      (= (reportFrom t i a m c) (or (reportFrom s i a m c) (and new (balFrom s i a c))))
      (= (reported t i a m c v) (or (reported s i a m c v) (and new (accepted s i a c v)))))))
  (forall ((i RM) (a Acceptor)) (acceptsNothing s t i a)) (joinsB s t)))

; The leader proposes: leader.handlePhase1b.
(define-fun proposed ((s State) (i RM)) Bool (or (sent2a s i B prepared) (sent2a s i B aborted)))
(define-fun readyToPropose ((s State) (i RM)) Bool
  (forall ((a Acceptor)) (=> (in a Q) (promised s i a))))
(define-fun afterPropose ((s State) (t State)) Bool (and
  (forall ((i RM) (c Ballot) (v Vote))
    (= (sent2a t i c v) (or (sent2a s i c v) (and (= i r) (= c B) (= v vote)))))
  (= (msgs1a t) (msgs1a s)) (= (outcome t) (outcome s)) (sameRMs s t) (sameAcceptors s t)))

; An acceptor of Q accepts: acceptor.handlePhase2a.
(define-fun voted ((s State) (i RM) (a Acceptor)) Bool
  (or (sent2b s i a B prepared) (sent2b s i a B aborted)))
(define-fun readyToAccept ((s State) (i RM) (a Acceptor)) Bool (and (in a Q) (proposed s i)))
(define-fun afterAccept ((s State) (t State)) Bool (and
  (forall ((i RM) (a Acceptor) (c Ballot) (v Vote))
    (let ((new (and (= c B) (= v (ite (sent2a s r B prepared) prepared aborted))))) (and
      (= (balFrom t i a c) (ite (isHere i a) (le c B) (balFrom s i a c)))
      (= (accepted t i a c v) (ite (isHere i a) new (accepted s i a c v)))
      (= (sent2b t i a c v) (or (sent2b s i a c v) (and (isHere i a) new))))))
  (= (msgs1b t) (msgs1b s)) (joinsB s t)))

; The database learns the chosen outcome, and applies it. RMOutcome does both in one step, so the
; fairness of this task includes the announcement: leader.announce, and then rm.handleOutcome.
(define-fun resolved ((s State) (i RM)) Bool
  (or (= (rmState s i) Committed) (= (rmState s i) Aborted)))
(define-fun readyToResolve ((s State) (i RM)) Bool (or (isAbort s) (and (joined s i) (isCommit s))))
(define-fun afterResolve ((s State) (t State) (to Stage)) Bool (and
  (= (rmState t r) to)
  (forall ((i RM)) (=> (not (= i r)) (= (rmState t i) (rmState s i))))
  (= (members t) (members s)) (sameLeaders s t) (sameAcceptors s t)))

; ---- The proof: each (assert (not ...)) must be unsat --------------------------------------------

; The two invariants hold in every calm state, because all states before it are calm too.
(push 1) (echo "LiveInit")
(assert (not (=> (Init s) (and (NothingAbove s) (ReportHasValue s))))) (check-sat) (pop 1)
(push 1) (echo "CalmBefore")
(assert (not (=> (and (Next s t) (Calm t)) (Calm s)))) (check-sat) (pop 1)
(push 1) (echo "NothingAbove'")
(assert (not (=> (and (NothingAbove s) (Calm s) (Next s t)) (NothingAbove t)))) (check-sat) (pop 1)
(push 1) (echo "ReportHasValue'")
(assert (not (=> (and (ReportHasValue s) (Next s t)) (ReportHasValue t)))) (check-sat) (pop 1)

; Steps 1 to 3
(define-fun RankDoesNotGrow ((s State) (t State)) Bool (and
  (=> (asked s r) (asked t r)) (=> (promised s r x) (promised t r x))
  (=> (proposed s r) (proposed t r)) (=> (voted s r x) (voted t r x))
  (=> (resolved s r) (resolved t r))))
(define-fun SomeTaskIsReady ((s State)) Bool (=> (= (rmState s r) Prepared) (or
  (readyToResolve s r)
  (exists ((i RM) (a Acceptor)) (or
    (not (asked s i))
    (and (readyToPromise s i a) (not (promised s i a)))
    (and (readyToPropose s i) (not (proposed s i)))
    (and (readyToAccept s i a) (not (voted s i a))))))))
(define-fun ReadyIsStable ((s State) (t State)) Bool (and
  (=> (readyToPromise s r x) (readyToPromise t r x)) (=> (readyToPropose s r) (readyToPropose t r))
  (=> (readyToAccept s r x) (readyToAccept t r x))
  (=> (= (rmState s r) Prepared) (distinct (rmState t r) Working))))
(push 1) (echo "RankDoesNotGrow")
(assert (not (=> (Next s t) (RankDoesNotGrow s t)))) (check-sat) (pop 1)
(push 1) (echo "SomeTaskIsReady")
(assert (not (=> (and (OneProposal s) (AcceptedIsProposed s) (VotesAreInDatabases s))
  (SomeTaskIsReady s)))) (check-sat) (pop 1)
(push 1) (echo "ReadyIsStable")
(assert (not (=> (Next s t) (ReadyIsStable s t)))) (check-sat) (pop 1)
(push 1) (echo "AbortIsStable")
(assert (not (=> (and (Grows s t) (isAbort s)) (isAbort t)))) (check-sat) (pop 1)
(push 1) (echo "CommitIsStable")  ; (isCommit t), instance by instance
(assert (not (=> (and (Grows s t) (CommitClosesSet s t) (isCommit s) (joined t r))
  (chosen t r prepared)))) (check-sat) (pop 1)

; Step 4. LeaderHasValue provides the vote of CanPropose. Its first premise is ReportHasValue.
(push 1) (echo "CanAsk")
(assert (not (=> (afterAsk s t) (and (Phase1a s t B) (asked t r))))) (check-sat) (pop 1)
(push 1) (echo "CanPromise")
(assert (not (=> (and (Calm s) (NothingAbove s) (readyToPromise s r x) (afterPromise s t))
  (and (Phase1b s t x B) (promised t r x))))) (check-sat) (pop 1)
(push 1) (echo "LeaderHasValue")
(assert (not (=> (and (forall ((a Acceptor) (c Ballot)) (hasValue s r a c)) (HasHighest s)
  (readyToPropose s r)) (or (mayPropose s r B Q prepared) (mayPropose s r B Q aborted)))))
(check-sat) (pop 1)
(push 1) (echo "CanPropose")
(assert (not (=> (and (not (proposed s r)) (mayPropose s r B Q vote) (afterPropose s t))
  (and (Phase2a s t B) (proposed t r))))) (check-sat) (pop 1)
(push 1) (echo "CanAccept")
(assert (not (=> (and (Calm s) (NothingAbove s) (readyToAccept s r x) (afterAccept s t))
  (and (Phase2b s t x B) (voted t r x))))) (check-sat) (pop 1)
(push 1) (echo "CanAbort")
(assert (not (=> (and (isAbort s) (afterResolve s t Aborted))
  (and (RMOutcome s t r) (resolved t r))))) (check-sat) (pop 1)
(push 1) (echo "CanCommit")
(assert (not (=> (and (joined s r) (isCommit s) (afterResolve s t Committed))
  (and (RMOutcome s t r) (resolved t r))))) (check-sat) (pop 1)
