; Small finite sorts, so that z3 finds models. It reads this after PaxosCommit.smt2,
; without that file's queries, for two purposes:
;
; - For a mutant of PaxosCommit.smt2, a step that violates the invariant.
; - For each query below, a state that the invariant allows ("sat"). An unsatisfiable invariant
;   would prove everything.

(declare-fun r1 () RM)
(declare-fun r2 () RM)
(assert (forall ((x RM)) (or (= x r1) (= x r2))))
(declare-fun a1 () Acceptor)
(declare-fun a2 () Acceptor)
(declare-fun a3 () Acceptor)
(assert (forall ((x Acceptor)) (or (= x a1) (= x a2) (= x a3))))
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
(assert (and (not dynamic) (allAre s Committed))) (check-sat) (pop 1)
(push 1) (echo "all are aborted, and one had prepared")
(assert (and (not dynamic) (allAre s Aborted) (sent2a s r1 zero prepared))) (check-sat) (pop 1)
(push 1) (echo "a leader had to propose prepared, and all are committed")
(assert (and (not dynamic) (allAre s Committed) (lt zero b1) (sent2a s r1 b1 prepared)
  (not (exists ((q Majority)) (forall ((a Acceptor))
    (=> (in a q) (sent2b s r1 a zero prepared)))))))
(check-sat) (pop 1)
(push 1) (echo "the registrar has closed the set without one, and the other is committed")
(assert (and dynamic (distinct r1 registrar) (Inv s) (joined s r1) (= (rmState s r1) Committed)))
(check-sat) (pop 1)
(push 1) (echo "a database still holds what is aborted and forgotten")
(assert (and (not dynamic) (Inv s) (sentForget s) (= (rmState s r1) Prepared)
  (forall ((a Acceptor)) (forgotten s a)))) (check-sat) (pop 1)
