; Two-phase commit between replicated groups is atomic with any number of groups, replicas and
; ballots. This file is the proof, as PaxosCommit.smt2 is for Paxos Commit: z3 answers "unsat" to
; every query.
;
; Each resource manager is a group of replicas, and so is the coordinator (core/replicated). A group
; has a log of slots (Place), and Paxos among its replicas chooses each slot's value. A replica
; keeps one ballot for all slots of its log, and a leader may fill a slot long after phase 1. So,
; unlike in PaxosCommit.smt2, a replica may accept a ballot in which a slot is still empty, and
; then no longer knows what it had accepted there before.

(declare-sort RM 0)        ; the groups that are resource managers
(declare-sort Place 0)
(declare-sort Replica 0)   ; of the group whose log has the slot
(declare-sort Majority 0)
(declare-sort Ballot 0)
(declare-datatypes ((Value 0)) (((yes) (no))))  ; prepared or aborted; commit or abort
(declare-datatypes ((Stage 0)) (((Working) (Prepared) (Committed) (Aborted))))

(declare-fun vote (RM) Place)     ; in the log of a resource manager
(declare-fun result (RM) Place)   ; in the log of a resource manager
(declare-fun decision () Place)   ; in the log of the coordinator
(declare-fun in (Replica Majority) Bool)
(declare-fun le (Ballot Ballot) Bool)
(declare-fun zero () Ballot)
(define-fun lt ((b Ballot) (c Ballot)) Bool (not (le c b)))

(assert (forall ((i RM) (j RM)) (and
  (=> (= (vote i) (vote j)) (= i j)) (=> (= (result i) (result j)) (= i j))
  (not (= (vote i) (result j))) (not (= (vote i) decision)) (not (= (result i) decision)))))
(assert (forall ((p Majority) (q Majority)) (exists ((a Replica)) (and (in a p) (in a q)))))
(assert (forall ((b Ballot)) (le zero b)))
(assert (forall ((b Ballot) (c Ballot)) (or (le b c) (le c b))))
(assert (forall ((b Ballot) (c Ballot)) (=> (and (le b c) (le c b)) (= b c))))
(assert (forall ((b Ballot) (c Ballot) (d Ballot)) (=> (and (le b c) (le c d)) (le b d))))

; ---- The state -----------------------------------------------------------------------------------

(declare-sort State 0)
(declare-sort Part 0)
(declare-fun rms (State) Part)
(declare-fun memory (State) Part)
(declare-fun msgs1b (State) Part)
(declare-fun msgs2a (State) Part)
(declare-fun msgs2b (State) Part)

; What the database of resource manager i has done
(declare-fun rmState. (Part RM) Stage)
(define-fun rmState ((s State) (i RM)) Stage (rmState. (rms s) i))
; What replica a knows: promised a ballot above b; accepted last in b, or above b; and value v in b
(declare-fun mbalAbove. (Part Place Replica Ballot) Bool)
(define-fun mbalAbove ((s State) (p Place) (a Replica) (b Ballot)) Bool
  (mbalAbove. (memory s) p a b))
(declare-fun balFrom. (Part Place Replica Ballot) Bool)
(define-fun balFrom ((s State) (p Place) (a Replica) (b Ballot)) Bool (balFrom. (memory s) p a b))
(declare-fun balAbove. (Part Place Replica Ballot) Bool)
(define-fun balAbove ((s State) (p Place) (a Replica) (b Ballot)) Bool (balAbove. (memory s) p a b))
(declare-fun accepted. (Part Place Replica Ballot Value) Bool)
(define-fun accepted ((s State) (p Place) (a Replica) (b Ballot) (v Value)) Bool
  (accepted. (memory s) p a b v))
; The same in its promise of ballot m
(declare-fun sent1b. (Part Place Replica Ballot) Bool)
(define-fun sent1b ((s State) (p Place) (a Replica) (m Ballot)) Bool (sent1b. (msgs1b s) p a m))
(declare-fun reportFrom. (Part Place Replica Ballot Ballot) Bool)
(define-fun reportFrom ((s State) (p Place) (a Replica) (m Ballot) (b Ballot)) Bool
  (reportFrom. (msgs1b s) p a m b))
(declare-fun reportAbove. (Part Place Replica Ballot Ballot) Bool)
(define-fun reportAbove ((s State) (p Place) (a Replica) (m Ballot) (b Ballot)) Bool
  (reportAbove. (msgs1b s) p a m b))
(declare-fun reported. (Part Place Replica Ballot Ballot Value) Bool)
(define-fun reported ((s State) (p Place) (a Replica) (m Ballot) (b Ballot) (v Value)) Bool
  (reported. (msgs1b s) p a m b v))
; The leader of ballot b found the slot empty; it proposes v there
(declare-fun empty. (Part Place Ballot) Bool)
(define-fun empty ((s State) (p Place) (b Ballot)) Bool (empty. (msgs2a s) p b))
(declare-fun sent2a. (Part Place Ballot Value) Bool)
(define-fun sent2a ((s State) (p Place) (b Ballot) (v Value)) Bool (sent2a. (msgs2a s) p b v))
(declare-fun sent2b. (Part Place Replica Ballot Value) Bool)
(define-fun sent2b ((s State) (p Place) (a Replica) (b Ballot) (v Value)) Bool
  (sent2b. (msgs2b s) p a b v))

; Ballot zero has a leader from the start, which finds every slot empty.
(define-fun Init ((s State)) Bool (and
  (forall ((i RM)) (= (rmState s i) Working))
  (forall ((p Place) (b Ballot)) (= (empty s p b) (= b zero)))
  (forall ((p Place) (a Replica) (b Ballot)) (not
    (or (mbalAbove s p a b) (balFrom s p a b) (balAbove s p a b) (sent1b s p a b))))
  (forall ((p Place) (a Replica) (b Ballot) (v Value)) (not
    (or (accepted s p a b v) (sent2a s p b v) (sent2b s p a b v))))
  (forall ((p Place) (a Replica) (m Ballot) (b Ballot) (v Value)) (not
    (or (reportFrom s p a m b) (reportAbove s p a m b) (reported s p a m b v))))))

; ---- The steps -----------------------------------------------------------------------------------

(define-fun chosen ((s State) (p Place) (v Value)) Bool
  (exists ((b Ballot) (q Majority)) (forall ((a Replica)) (=> (in a q) (sent2b s p a b v)))))

(define-fun sameReplicas ((s State) (t State)) Bool (and
  (= (memory t) (memory s)) (= (msgs1b t) (msgs1b s)) (= (msgs2b t) (msgs2b s))))

; A database prepares. A vote to abort changes nothing: it may prepare when it is asked again.
(define-fun Prepare ((s State) (t State) (rm RM)) Bool (and
  (= (rmState s rm) Working)
  (forall ((i RM)) (= (rmState t i) (ite (= i rm) Prepared (rmState s i))))
  (= (msgs2a t) (msgs2a s)) (sameReplicas s t)))

; A database applies the result that its group has chosen.
(define-fun Apply ((s State) (t State) (rm RM)) Bool (and
  (forall ((i RM)) (=> (not (= i rm)) (= (rmState t i) (rmState s i))))
  (or (and (= (rmState t rm) Committed) (chosen s (result rm) yes))
    (and (= (rmState t rm) Aborted) (chosen s (result rm) no)))
  (= (msgs2a t) (msgs2a s)) (sameReplicas s t)))

; What a leader may write into an empty slot: a vote to commit if its database is prepared, the
; decision to commit if every group has chosen that vote, and the result that the coordinator's
; group has chosen. It may always vote and decide to abort.
(define-fun mayWrite ((s State) (p Place) (v Value)) Bool (and
  (forall ((i RM)) (=> (and (= p (vote i)) (= v yes)) (not (= (rmState s i) Working))))
  (forall ((i RM)) (=> (= p (result i)) (chosen s decision v)))
  (=> (and (= p decision) (= v yes)) (forall ((i RM)) (chosen s (vote i) yes)))))

; With the promises of majority q, the leader of ballot b knows what was accepted last, in ballot c.
(define-fun isLast ((s State) (p Place) (b Ballot) (q Majority) (c Ballot)) Bool (and
  (forall ((a Replica)) (=> (in a q) (and (sent1b s p a b) (not (reportAbove s p a b c)))))
  (exists ((a Replica)) (and (in a q) (reportFrom s p a b c)))))

; Then either the slot has the value v, or is empty.
(define-fun finds ((s State) (p Place) (b Ballot) (v Value)) Bool
  (exists ((q Majority) (c Ballot) (a Replica))
    (and (isLast s p b q c) (in a q) (reported s p a b c v))))
(define-fun findsEmpty ((s State) (p Place) (b Ballot)) Bool (exists ((q Majority) (c Ballot)) (and
  (or (isLast s p b q c) (forall ((a Replica) (d Ballot)) (=> (in a q)
    (and (sent1b s p a b) (not (reportFrom s p a b d))))))
  (forall ((a Replica) (v Value)) (=> (in a q) (not (reported s p a b c v)))))))

; The leader of ballot b ends phase 1, and proposes again what it has found.
(define-fun Lead ((s State) (t State) (b Ballot)) Bool (and
  (forall ((p Place) (c Ballot)) (and
    (=> (empty s p c) (empty t p c))
    (=> (empty t p c) (or (empty s p c) (and (= c b) (findsEmpty s p b))))))
  (forall ((p Place)) (or
    (forall ((c Ballot) (v Value)) (= (sent2a t p c v) (sent2a s p c v)))
    (exists ((v Value)) (and
      (finds s p b v)
      (forall ((w Value)) (not (sent2a s p b w)))
      (forall ((c Ballot) (w Value)) (= (sent2a t p c w)
        (or (sent2a s p c w) (and (= c b) (= w v)))))))))
  (= (rms t) (rms s)) (sameReplicas s t)))

; It writes into an empty slot, once.
(define-fun Write ((s State) (t State) (p Place) (b Ballot) (v Value)) Bool (and
  (empty s p b) (mayWrite s p v)
  (forall ((w Value)) (not (sent2a s p b w)))
  (forall ((r Place) (c Ballot)) (= (empty t r c) (empty s r c)))
  (forall ((r Place) (c Ballot) (w Value)) (= (sent2a t r c w)
    (or (sent2a s r c w) (and (= r p) (= c b) (= w v)))))
  (= (rms t) (rms s)) (sameReplicas s t)))

(define-fun sameMemory ((s State) (t State) (p Place) (a Replica)) Bool (and
  (forall ((b Ballot)) (and
    (= (balFrom t p a b) (balFrom s p a b)) (= (balAbove t p a b) (balAbove s p a b))))
  (forall ((b Ballot) (v Value)) (= (accepted t p a b v) (accepted s p a b v)))))

; A replica promises ballot b for the slots of its log, and reports what it has accepted last.
(define-fun Promise ((s State) (t State) (replica Replica) (b Ballot)) Bool (and
  (forall ((p Place) (a Replica)) (and (sameMemory s t p a) (or
    (and (forall ((c Ballot)) (= (mbalAbove t p a c) (mbalAbove s p a c)))
      (forall ((m Ballot)) (= (sent1b t p a m) (sent1b s p a m)))
      (forall ((m Ballot) (c Ballot)) (and (= (reportFrom t p a m c) (reportFrom s p a m c))
        (= (reportAbove t p a m c) (reportAbove s p a m c))))
      (forall ((m Ballot) (c Ballot) (v Value)) (= (reported t p a m c v) (reported s p a m c v))))
    (and (= a replica) (not (mbalAbove s p a b)) (not (balFrom s p a b)) (not (sent1b s p a b))
      (forall ((c Ballot)) (= (mbalAbove t p a c) (lt c b)))
      (forall ((m Ballot)) (= (sent1b t p a m) (or (sent1b s p a m) (= m b))))
      (forall ((m Ballot) (c Ballot)) (and
        (= (reportFrom t p a m c) (or (reportFrom s p a m c) (and (= m b) (balFrom s p a c))))
        (= (reportAbove t p a m c) (or (reportAbove s p a m c) (and (= m b) (balAbove s p a c))))))
      (forall ((m Ballot) (c Ballot) (v Value)) (= (reported t p a m c v)
        (or (reported s p a m c v) (and (= m b) (accepted s p a c v)))))))))
  (= (rms t) (rms s)) (= (msgs2a t) (msgs2a s)) (= (msgs2b t) (msgs2b s))))

; A replica accepts ballot b: in some slots a value, and others are empty there.
(define-fun Accept ((s State) (t State) (replica Replica) (b Ballot)) Bool (and
  (forall ((p Place) (a Replica)) (or
    (and (sameMemory s t p a) (forall ((c Ballot)) (= (mbalAbove t p a c) (mbalAbove s p a c)))
      (forall ((c Ballot) (v Value)) (= (sent2b t p a c v) (sent2b s p a c v))))
    (and (= a replica) (not (mbalAbove s p a b))
      (forall ((c Ballot)) (and (= (mbalAbove t p a c) (lt c b)) (= (balFrom t p a c) (le c b))
        (= (balAbove t p a c) (lt c b))))
      (or
        (exists ((v Value)) (and (sent2a s p b v) (forall ((c Ballot) (w Value)) (and
          (= (accepted t p a c w) (and (= c b) (= w v)))
          (= (sent2b t p a c w) (or (sent2b s p a c w) (and (= c b) (= w v))))))))
        (and (empty s p b) (not (balFrom s p a b)) (forall ((c Ballot) (w Value)) (and
          (not (accepted t p a c w)) (= (sent2b t p a c w) (sent2b s p a c w)))))))))
  (= (rms t) (rms s)) (= (msgs1b t) (msgs1b s)) (= (msgs2a t) (msgs2a s))))

(define-fun Next ((s State) (t State)) Bool (or
  (exists ((rm RM)) (or (Prepare s t rm) (Apply s t rm)))
  (exists ((b Ballot)) (or (Lead s t b)
    (exists ((a Replica)) (or (Promise s t a b) (Accept s t a b)))
    (exists ((p Place) (v Value)) (Write s t p b v))))))

; ---- The inductive invariant ---------------------------------------------------------------------

(define-fun OneProposal ((s State)) Bool  ; per ballot and slot
  (forall ((p Place) (b Ballot)) (not (and (sent2a s p b yes) (sent2a s p b no)))))
(define-fun AcceptedIsProposed ((s State)) Bool
  (forall ((p Place) (a Replica) (b Ballot) (v Value)) (=> (sent2b s p a b v) (sent2a s p b v))))
(define-fun BallotsAreOrdered ((s State)) Bool  ; in what a replica knows, and in what it reports
  (forall ((p Place) (a Replica) (m Ballot) (b Ballot) (c Ballot)) (and
    (=> (and (le b c) (balAbove s p a c)) (and (balAbove s p a b) (balFrom s p a c)))
    (=> (and (lt b c) (balFrom s p a c)) (balAbove s p a b))
    (=> (and (le b c) (reportAbove s p a m c)) (and (reportAbove s p a m b) (reportFrom s p a m c)))
    (=> (and (lt b c) (reportFrom s p a m c)) (reportAbove s p a m b)))))
; The last ballot of a replica is the one above which it has accepted nothing. There it has the
; value that it has accepted, or the slot was empty.
(define-fun MemoryIsLast ((s State)) Bool (forall ((p Place) (a Replica) (b Ballot) (v Value)) (and
  (=> (accepted s p a b v) (and (sent2b s p a b v) (balFrom s p a b)))
  (=> (sent2b s p a b v) (or (balAbove s p a b) (accepted s p a b v)))
  (=> (and (balFrom s p a b) (not (balAbove s p a b)))
    (or (empty s p b) (accepted s p a b yes) (accepted s p a b no))))))
(define-fun PromisesAreKept ((s State)) Bool
  (forall ((p Place) (a Replica) (b Ballot) (c Ballot)) (=>
    (and (lt c b) (or (mbalAbove s p a b) (balFrom s p a b) (sent1b s p a b)))
    (mbalAbove s p a c))))
(define-fun ReportIsLast ((s State)) Bool
  (forall ((p Place) (a Replica) (m Ballot) (c Ballot) (v Value)) (and
    (=> (reported s p a m c v) (and (sent2b s p a c v) (reportFrom s p a m c)))
    (=> (and (sent1b s p a m) (lt c m) (sent2b s p a c v))
      (or (reportAbove s p a m c) (reported s p a m c v)))
    (=> (and (reportFrom s p a m c) (not (reportAbove s p a m c)))
      (or (empty s p c) (reported s p a m c yes) (reported s p a m c no))))))
; What is empty in a ballot, or has another value there, was chosen in no lower one, nor ever will
; be.
(define-fun unchosen ((s State) (p Place) (c Ballot) (w Value)) Bool (forall ((q Majority))
  (exists ((a Replica)) (and (in a q) (not (sent2b s p a c w)) (mbalAbove s p a c)))))
(define-fun EmptyIsSafe ((s State)) Bool (forall ((p Place) (b Ballot) (c Ballot) (w Value))
  (=> (and (empty s p b) (lt c b)) (unchosen s p c w))))
(define-fun ProposalIsSafe ((s State)) Bool
  (forall ((p Place) (b Ballot) (v Value) (c Ballot) (w Value))
    (=> (and (sent2a s p b v) (lt c b) (not (= v w))) (unchosen s p c w))))
(define-fun isWritten ((s State) (p Place) (v Value)) Bool (exists ((b Ballot)) (sent2a s p b v)))
(define-fun VotesAreInDatabases ((s State)) Bool
  (forall ((i RM)) (=> (isWritten s (vote i) yes) (not (= (rmState s i) Working)))))
(define-fun DecisionHasVotes ((s State)) Bool
  (=> (isWritten s decision yes) (forall ((i RM)) (chosen s (vote i) yes))))
(define-fun ResultIsDecision ((s State)) Bool
  (forall ((i RM) (v Value)) (=> (isWritten s (result i) v) (chosen s decision v))))
(define-fun ResultIsChosen ((s State)) Bool (forall ((i RM)) (and
  (=> (= (rmState s i) Committed) (chosen s (result i) yes))
  (=> (= (rmState s i) Aborted) (chosen s (result i) no)))))

(define-fun Inv ((s State)) Bool (and
  (OneProposal s) (AcceptedIsProposed s) (BallotsAreOrdered s) (MemoryIsLast s)
  (PromisesAreKept s) (ReportIsLast s) (EmptyIsSafe s) (ProposalIsSafe s) (VotesAreInDatabases s)
  (DecisionHasVotes s) (ResultIsDecision s) (ResultIsChosen s)))

; The goal: TCommit.tla.
(define-fun TCConsistent ((s State)) Bool (not
  (exists ((a RM) (c RM)) (and (= (rmState s a) Aborted) (= (rmState s c) Committed)))))
(define-fun TCNext ((s State) (t State)) Bool (exists ((rm RM)) (and
  (forall ((i RM)) (=> (not (= i rm)) (= (rmState t i) (rmState s i))))
  (or
    (= (rmState t rm) (rmState s rm))
    (and (= (rmState s rm) Working) (= (rmState t rm) Prepared))
    (and (= (rmState s rm) Prepared) (= (rmState t rm) Committed)
      (forall ((i RM)) (or (= (rmState s i) Prepared) (= (rmState s i) Committed))))
    (and (or (= (rmState s rm) Working) (= (rmState s rm) Prepared)) (= (rmState t rm) Aborted)
      (forall ((i RM)) (not (= (rmState s i) Committed))))))))

; ---- The proof: each (assert (not ...)) must be unsat --------------------------------------------

(declare-fun s () State)
(declare-fun t () State)

; What follows from the invariant, and what each step leaves as it is.
(define-fun OneDecision ((s State)) Bool (not (and (chosen s decision yes) (chosen s decision no))))
(define-fun CommitHasVotes ((s State)) Bool
  (=> (chosen s decision yes) (forall ((i RM)) (not (= (rmState s i) Working)))))
(define-fun CommittedIsDecided ((s State)) Bool (forall ((i RM)) (and
  (=> (= (rmState s i) Committed) (chosen s decision yes))
  (=> (= (rmState s i) Aborted) (chosen s decision no)))))
(define-fun Grows ((s State) (t State)) Bool (and
  (forall ((i RM)) (=> (= (rmState t i) Working) (= (rmState s i) Working)))
  (forall ((p Place) (a Replica) (b Ballot) (v Value)) (=> (sent2b s p a b v) (sent2b t p a b v)))))
; A replica that rejects a value in a ballot always will.
(define-fun Refuses ((s State) (t State)) Bool
  (forall ((p Place) (a Replica) (b Ballot) (v Value)) (=>
    (and (mbalAbove s p a b) (not (sent2b s p a b v)))
    (and (mbalAbove t p a b) (not (sent2b t p a b v))))))
; What is new in a ballot was found there, or written into an empty slot.
(define-fun FindsEmpty ((s State) (t State)) Bool (forall ((p Place) (b Ballot))
  (=> (empty t p b) (or (empty s p b) (findsEmpty s p b)))))
(define-fun Finds ((s State) (t State)) Bool (forall ((p Place) (b Ballot) (v Value))
  (=> (sent2a t p b v) (or (sent2a s p b v) (empty s p b) (finds s p b v)))))
(define-fun FoundEmptyIsSafe ((s State)) Bool (forall ((p Place) (b Ballot) (c Ballot) (w Value))
  (=> (and (findsEmpty s p b) (lt c b)) (unchosen s p c w))))
(define-fun FoundIsSafe ((s State)) Bool
  (forall ((p Place) (b Ballot) (v Value) (c Ballot) (w Value))
    (=> (and (finds s p b v) (lt c b) (not (= v w))) (unchosen s p c w))))
; A leader writes what it may write, or the value that it found.
(define-fun Writes ((s State) (t State)) Bool (forall ((p Place) (v Value))
  (=> (isWritten t p v) (or (isWritten s p v) (mayWrite s p v)))))
(push 1) (echo "OneDecision")
(assert (not (=> (and (OneProposal s) (AcceptedIsProposed s) (PromisesAreKept s) (ProposalIsSafe s))
  (OneDecision s)))) (check-sat) (pop 1)
(push 1) (echo "CommitHasVotes")
(assert (not (=> (and (AcceptedIsProposed s) (VotesAreInDatabases s) (DecisionHasVotes s))
  (CommitHasVotes s)))) (check-sat) (pop 1)
(push 1) (echo "CommittedIsDecided")
(assert (not (=> (and (AcceptedIsProposed s) (ResultIsDecision s) (ResultIsChosen s))
  (CommittedIsDecided s)))) (check-sat) (pop 1)
(push 1) (echo "Grows")
(assert (not (=> (Next s t) (Grows s t)))) (check-sat) (pop 1)
(push 1) (echo "Refuses")
(assert (not (=> (and (PromisesAreKept s) (Next s t)) (Refuses s t)))) (check-sat) (pop 1)
(push 1) (echo "FindsEmpty")
(assert (not (=> (Next s t) (FindsEmpty s t)))) (check-sat) (pop 1)
(push 1) (echo "Finds")
(assert (not (=> (Next s t) (Finds s t)))) (check-sat) (pop 1)
(push 1) (echo "FoundEmptyIsSafe")
(assert (not (=> (and (EmptyIsSafe s) (BallotsAreOrdered s) (PromisesAreKept s) (ReportIsLast s))
  (FoundEmptyIsSafe s)))) (check-sat) (pop 1)
(push 1) (echo "FoundIsSafe")
(assert (not (=> (and (ProposalIsSafe s) (OneProposal s) (AcceptedIsProposed s)
  (BallotsAreOrdered s) (PromisesAreKept s) (ReportIsLast s)) (FoundIsSafe s)))) (check-sat) (pop 1)
(push 1) (echo "Writes")
(assert (not (=> (and (AcceptedIsProposed s) (ReportIsLast s) (Next s t)) (Writes s t))))
(check-sat) (pop 1)

; Induction: the invariant holds initially, and every step preserves each conjunct, given the
; premises listed with it.
(push 1) (echo "Init")
(assert (not (=> (Init s) (Inv s)))) (check-sat) (pop 1)
(push 1) (echo "OneProposal'")
(assert (not (=> (and (OneProposal s) (Next s t)) (OneProposal t)))) (check-sat) (pop 1)
(push 1) (echo "AcceptedIsProposed'")
(assert (not (=> (and (AcceptedIsProposed s) (Next s t)) (AcceptedIsProposed t))))
(check-sat) (pop 1)
(push 1) (echo "BallotsAreOrdered'")
(assert (not (=> (and (BallotsAreOrdered s) (Next s t)) (BallotsAreOrdered t)))) (check-sat) (pop 1)
(push 1) (echo "MemoryIsLast'")
(assert (not (=> (and (MemoryIsLast s) (BallotsAreOrdered s) (PromisesAreKept s) (OneProposal s)
  (AcceptedIsProposed s) (Next s t)) (MemoryIsLast t)))) (check-sat) (pop 1)
(push 1) (echo "PromisesAreKept'")
(assert (not (=> (and (PromisesAreKept s) (Next s t)) (PromisesAreKept t)))) (check-sat) (pop 1)
(push 1) (echo "ReportIsLast'")
(assert (not (=> (and (ReportIsLast s) (MemoryIsLast s) (BallotsAreOrdered s) (PromisesAreKept s)
  (Next s t)) (ReportIsLast t)))) (check-sat) (pop 1)
(push 1) (echo "EmptyIsSafe'")
(assert (not (=> (and (EmptyIsSafe s) (FoundEmptyIsSafe s) (Refuses s t) (FindsEmpty s t))
  (EmptyIsSafe t)))) (check-sat) (pop 1)
(push 1) (echo "ProposalIsSafe'")
(assert (not (=> (and (ProposalIsSafe s) (EmptyIsSafe s) (FoundIsSafe s) (Refuses s t) (Finds s t))
  (ProposalIsSafe t)))) (check-sat) (pop 1)
(push 1) (echo "VotesAreInDatabases'")
(assert (not (=> (and (VotesAreInDatabases s) (Grows s t) (Writes s t)) (VotesAreInDatabases t))))
(check-sat) (pop 1)
(push 1) (echo "DecisionHasVotes'")
(assert (not (=> (and (DecisionHasVotes s) (Grows s t) (Writes s t)) (DecisionHasVotes t))))
(check-sat) (pop 1)
(push 1) (echo "ResultIsDecision'")
(assert (not (=> (and (ResultIsDecision s) (Grows s t) (Writes s t)) (ResultIsDecision t))))
(check-sat) (pop 1)
(push 1) (echo "ResultIsChosen'")
(assert (not (=> (and (ResultIsChosen s) (Grows s t) (Next s t)) (ResultIsChosen t))))
(check-sat) (pop 1)

; So no database aborts where another commits, and each step is one of TCommit or leaves rmState as
; it is.
(push 1) (echo "TCConsistent")
(assert (not (=> (and (CommittedIsDecided s) (OneDecision s)) (TCConsistent s))))
(check-sat) (pop 1)
(push 1) (echo "TCNext")
(assert (not (=> (and (CommittedIsDecided s) (OneDecision s) (CommitHasVotes s)
  (AcceptedIsProposed s) (ResultIsDecision s) (Next s t)) (TCNext s t)))) (check-sat) (pop 1)
