; Witnesses for CatchUp.smt2, with the sorts of MCPaxosCommit.smt2. Each query must be "sat".

(define-fun catchesUp () Bool (and (not dynamic) (distinct r1 r2) (= s t) (Inv s) (Ended s)
  HasReports (forall ((a Acceptor) (b Ballot)) (=> (saidBallot a b) (Recall s a b)))))

(push 1) (echo "a commit that one report does not show")
(assert (and catchesUp concludesCommit (in a1 Q) (not (hasVote a1 r1)))) (check-sat) (pop 1)
(push 1) (echo "an abort, although one report has only votes to commit")
(assert (and catchesUp (not concludesCommit) (in a1 Q) (forall ((i RM)) (saidVote a1 i prepared))))
(check-sat) (pop 1)
(push 1) (echo "one acceptor reports before a higher ballot, and another after it")
(assert (and (not dynamic) (= r1 r2) (= b1 b2 top) (lt zero top) (Inv s) (isCommit s)
  (Phase2b s t a2 top) (not (balFrom s r1 a2 top)) HasReports concludesCommit
  (saidBallot a1 zero) (Recall s a1 zero) (saidBallot a2 top) (Recall t a2 top)))
(check-sat) (pop 1)
