; Witnesses for NonBlocking.smt2, with the sorts of MCPaxosCommit.smt2. Each query must be "sat":
; the assumptions allow a state in which the task is open and ready, and its successor exists.

(define-fun inDoubt () Bool (and (Inv s) (Calm s) (NothingAbove s) (= (rmState s r) Prepared)))

(push 1) (echo "the leader asks")
(assert (and inDoubt (not (asked s r)) (afterAsk s t))) (check-sat) (pop 1)
(push 1) (echo "an acceptor promises")
(assert (and inDoubt (readyToPromise s r x) (not (promised s r x)) (afterPromise s t)))
(check-sat) (pop 1)
(push 1) (echo "the leader proposes")
(assert (and inDoubt (HasHighest s) (forall ((a Acceptor) (c Ballot)) (hasValue s r a c))
  (not (proposed s r)) (mayPropose s r B Q vote) (afterPropose s t))) (check-sat) (pop 1)
(push 1) (echo "an acceptor accepts")
(assert (and inDoubt (readyToAccept s r x) (not (voted s r x)) (afterAccept s t)))
(check-sat) (pop 1)
(push 1) (echo "a branch is resolved although another has not voted")
(assert (and inDoubt (not dynamic) (= (rmState s r2) Working) (isAbort s)
  (afterResolve s t Aborted)))
(check-sat) (pop 1)
