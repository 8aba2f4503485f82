; Small finite sorts, so that z3 finds models. It reads this after ReplicatedCommit.smt2,
; without that file's queries, for two purposes:
;
; - For a mutant of ReplicatedCommit.smt2, a step that violates the invariant.
; - For each query below, a state that the invariant allows ("sat"). An unsatisfiable invariant
;   would prove everything.

(declare-fun r1 () RM)
(declare-fun r2 () RM)
(assert (forall ((x RM)) (or (= x r1) (= x r2))))
(declare-fun a1 () Replica)
(declare-fun a2 () Replica)
(declare-fun a3 () Replica)
(assert (forall ((x Replica)) (or (= x a1) (= x a2) (= x a3))))
(declare-fun b1 () Ballot)
(declare-fun b2 () Ballot)
(assert (forall ((x Ballot)) (or (= x zero) (= x b1) (= x b2))))
(declare-fun q1 () Majority)
(declare-fun q2 () Majority)
(declare-fun q3 () Majority)
(assert (forall ((x Majority)) (or (= x q1) (= x q2) (= x q3))))

(define-fun allAre ((s State) (x Stage)) Bool (and
  (distinct r1 r2) (Inv s) (= (rmState s r1) x) (= (rmState s r2) x)))

(push 1) (echo "all are committed")
(assert (allAre s Committed)) (check-sat) (pop 1)
(push 1) (echo "all are aborted, and one had chosen to vote prepared")
(assert (and (allAre s Aborted) (chosen s (vote r1) yes))) (check-sat) (pop 1)
(push 1) (echo "a leader wrote into a place that was empty in a ballot above zero")
(assert (and (allAre s Committed) (lt zero b1) (sent2a s (vote r1) b1 yes)
  (not (sent2a s (vote r1) zero yes)))) (check-sat) (pop 1)
