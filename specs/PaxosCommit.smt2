; Paxos Commit is atomic with any number of resource managers, acceptors and ballots. This file is
; the proof: `z3 PaxosCommit.smt2` answers "unsat" to every query at its end. Go reads the same
; file (proof.go), and checks the steps of the state machines against it.
;
; A step is a relation between the state s before it and the state t after it. It is a step of
; PaxosCommit.tla or BundledPaxosCommit.tla, taken in any set of instances at once: in one, or in
; all. Guards that safety does not need are left out, so more is proved than those modules say.
;
; A ballot that may be -1 is given by comparisons, "mbal > b" and "bal >= b". So no function leads
; from acceptors to ballots, although one leads from ballots to acceptors, and every query but
; TCNext is in a decidable fragment of logic (EPR).

(declare-sort RM 0)        ; the resource managers, which also name the instances
(declare-sort Acceptor 0)
(declare-sort Majority 0)  ; sets of acceptors, any two of which have an acceptor in common
(declare-sort Ballot 0)    ; ordered, from zero on
(declare-datatypes ((Vote 0)) (((prepared) (aborted))))
(declare-datatypes ((Stage 0)) (((Working) (Prepared) (Committed) (Aborted))))

(declare-fun in (Acceptor Majority) Bool)
(declare-fun le (Ballot Ballot) Bool)
(declare-fun zero () Ballot)
(define-fun lt ((b Ballot) (c Ballot)) Bool (not (le c b)))

(assert (forall ((p Majority) (q Majority)) (exists ((a Acceptor)) (and (in a p) (in a q)))))
(assert (forall ((b Ballot)) (le zero b)))
(assert (forall ((b Ballot) (c Ballot)) (or (le b c) (le c b))))
(assert (forall ((b Ballot) (c Ballot)) (=> (and (le b c) (le c b)) (= b c))))
(assert (forall ((b Ballot) (c Ballot) (d Ballot)) (=> (and (le b c) (le c d)) (le b d))))

; Where membership is dynamic, one more instance decides which resource managers participate (section
; 6 of the paper). It is the registrar's, and "prepared" stands for the set that the registrar has
; closed.
(declare-fun dynamic () Bool)
(declare-fun registrar () RM)
(define-fun hasDatabase ((i RM)) Bool (not (and dynamic (= i registrar))))

; ---- The state -----------------------------------------------------------------------------------

; Each variable is a Part of the state, and so are the messages of each type.
; UNCHANGED says that a Part is the same.
(declare-sort State 0)
(declare-sort Part 0)
(declare-fun rms (State) Part)        ; rmState
(declare-fun members (State) Part)
(declare-fun memory (State) Part)     ; of the acceptors
(declare-fun forgetful (State) Part)  ; forgotten
(declare-fun msgs1a (State) Part)
(declare-fun msgs1b (State) Part)
(declare-fun msgs2a (State) Part)
(declare-fun msgs2b (State) Part)
(declare-fun outcome (State) Part)    ; Commit, Abort and Forget

; rmState[i]: what the database of resource manager i has done with the transaction
(declare-fun rmState. (Part RM) Stage)
(define-fun rmState ((s State) (i RM)) Stage (rmState. (rms s) i))
; Resource manager i participates: all do, unless membership is dynamic
(declare-fun joined. (Part RM) Bool)
(define-fun joined ((s State) (i RM)) Bool (joined. (members s) i))
; Acceptor a's memory of instance i: mbal > b;  bal >= b;  bal = b and val = v
(declare-fun mbalAbove. (Part RM Acceptor Ballot) Bool)
(define-fun mbalAbove ((s State) (i RM) (a Acceptor) (b Ballot)) Bool (mbalAbove. (memory s) i a b))
(declare-fun balFrom. (Part RM Acceptor Ballot) Bool)
(define-fun balFrom ((s State) (i RM) (a Acceptor) (b Ballot)) Bool (balFrom. (memory s) i a b))
(declare-fun accepted. (Part RM Acceptor Ballot Vote) Bool)
(define-fun accepted ((s State) (i RM) (a Acceptor) (b Ballot) (v Vote)) Bool
  (accepted. (memory s) i a b v))
(declare-fun forgotten. (Part Acceptor) Bool)
(define-fun forgotten ((s State) (a Acceptor)) Bool (forgotten. (forgetful s) a))
; Messages: phase 1a; phase 1b with mbal = m, and among these with bal >= b, with bal = b and val =
; v
(declare-fun sent1a. (Part RM Ballot) Bool)
(define-fun sent1a ((s State) (i RM) (b Ballot)) Bool (sent1a. (msgs1a s) i b))
(declare-fun sent1b. (Part RM Acceptor Ballot) Bool)
(define-fun sent1b ((s State) (i RM) (a Acceptor) (m Ballot)) Bool (sent1b. (msgs1b s) i a m))
(declare-fun reportFrom. (Part RM Acceptor Ballot Ballot) Bool)
(define-fun reportFrom ((s State) (i RM) (a Acceptor) (m Ballot) (b Ballot)) Bool
  (reportFrom. (msgs1b s) i a m b))
(declare-fun reported. (Part RM Acceptor Ballot Ballot Vote) Bool)
(define-fun reported ((s State) (i RM) (a Acceptor) (m Ballot) (b Ballot) (v Vote)) Bool
  (reported. (msgs1b s) i a m b v))
; Phase 2a, of which those of ballot zero are the votes, and phase 2b
(declare-fun sent2a. (Part RM Ballot Vote) Bool)
(define-fun sent2a ((s State) (i RM) (b Ballot) (v Vote)) Bool (sent2a. (msgs2a s) i b v))
(declare-fun sent2b. (Part RM Acceptor Ballot Vote) Bool)
(define-fun sent2b ((s State) (i RM) (a Acceptor) (b Ballot) (v Vote)) Bool
  (sent2b. (msgs2b s) i a b v))
; Commit, Abort and Forget
(declare-fun sentCommit. (Part) Bool)
(define-fun sentCommit ((s State)) Bool (sentCommit. (outcome s)))
(declare-fun sentAbort. (Part) Bool)
(define-fun sentAbort ((s State)) Bool (sentAbort. (outcome s)))
(declare-fun sentForget. (Part) Bool)
(define-fun sentForget ((s State)) Bool (sentForget. (outcome s)))

(define-fun Init ((s State)) Bool (and
  (ite dynamic (joined s registrar) (forall ((i RM)) (joined s i)))
  (forall ((i RM)) (= (rmState s i) Working))
  (forall ((i RM) (a Acceptor) (b Ballot)) (not
    (or (mbalAbove s i a b) (balFrom s i a b) (forgotten s a) (sent1a s i b) (sent1b s i a b))))
  (forall ((i RM) (a Acceptor) (b Ballot) (v Vote)) (not
    (or (accepted s i a b v) (sent2a s i b v) (sent2b s i a b v))))
  (forall ((i RM) (a Acceptor) (m Ballot) (b Ballot) (v Vote)) (not
    (or (reportFrom s i a m b) (reported s i a m b v))))
  (not (sentCommit s)) (not (sentAbort s)) (not (sentForget s))))

; ---- What follows from the messages --------------------------------------------------------------

; What a learner makes of them; an "aborted" of the resource manager itself needs no majority.
(define-fun chosen ((s State) (i RM) (v Vote)) Bool
  (exists ((b Ballot) (q Majority)) (forall ((a Acceptor)) (=> (in a q) (sent2b s i a b v)))))
(define-fun isCommit ((s State)) Bool (forall ((i RM)) (=> (joined s i) (chosen s i prepared))))
(define-fun isAbort ((s State)) Bool
  (exists ((i RM)) (and (joined s i) (or (chosen s i aborted) (sent2a s i zero aborted)))))

; No process needs the transaction any more: it is aborted, or committed in every database.
(define-fun isApplied ((s State)) Bool (forall ((i RM))
  (=> (and (joined s i) (hasDatabase i)) (= (rmState s i) Committed))))
(define-fun isOver ((s State)) Bool (or (isAbort s) (and (isCommit s) (isApplied s))))

; ---- The steps -----------------------------------------------------------------------------------

(define-fun sameRMs ((s State) (t State)) Bool (and
  (= (rms t) (rms s)) (= (members t) (members s))))
(define-fun sameAcceptors ((s State) (t State)) Bool (and (= (memory t) (memory s))
  (= (forgetful t) (forgetful s)) (= (msgs1b t) (msgs1b s)) (= (msgs2b t) (msgs2b s))))
(define-fun sameLeaders ((s State) (t State)) Bool (and
  (= (msgs1a t) (msgs1a s)) (= (msgs2a t) (msgs2a s)) (= (outcome t) (outcome s))))

; Resource managers join, until the registrar closes the set: its own vote does that.
(define-fun Join ((s State) (t State)) Bool (and
  dynamic (= (rmState s registrar) Working)
  (forall ((i RM)) (=> (joined s i) (joined t i)))
  (= (rms t) (rms s)) (sameLeaders s t) (sameAcceptors s t)))

; A database prepares, or votes to abort: RMPrepare, RMChooseToAbort. That is the vote of its
; resource manager, and from here on it counts as sent: every process that reaches the database may
; send it, two at once, or again after a restart, and none needs a log of its own.
(define-fun RMVote ((s State) (t State) (rm RM) (v Vote)) Bool (and
  (= (rmState s rm) Working)
  (joined s rm)
  (forall ((i RM)) (= (rmState t i)
    (ite (= i rm) (ite (= v prepared) Prepared Aborted) (rmState s i))))
  (forall ((i RM) (b Ballot) (w Vote)) (= (sent2a t i b w)
    (or (sent2a s i b w) (and (= i rm) (= b zero) (= w v)))))
  (= (members t) (members s)) (= (msgs1a t) (msgs1a s)) (= (outcome t) (outcome s))
  (sameAcceptors s t)))

; A leader asks for promises.
(define-fun Phase1a ((s State) (t State) (b Ballot)) Bool (and
  (lt zero b)
  (forall ((i RM) (c Ballot)) (and
    (=> (sent1a s i c) (sent1a t i c))
    (=> (sent1a t i c) (or (sent1a s i c) (= c b)))))
  (= (msgs2a t) (msgs2a s)) (= (outcome t) (outcome s)) (sameRMs s t) (sameAcceptors s t)))

; With the promises of majority q in ballot b, a leader may propose v in instance i: the value
; that they report for the highest ballot. If they report nothing, it is "aborted", or the vote of i
; itself.
(define-fun mayPropose ((s State) (i RM) (b Ballot) (q Majority) (v Vote)) Bool (and
  (forall ((a Acceptor)) (=> (in a q) (sent1b s i a b)))
  (or
    (exists ((a Acceptor) (c Ballot)) (and
      (in a q) (reported s i a b c v)
      (forall ((x Acceptor) (d Ballot)) (=> (and (in x q) (reportFrom s i x b d)) (le d c)))))
    (and
      (forall ((a Acceptor) (c Ballot)) (=> (in a q) (not (reportFrom s i a b c))))
      (or (= v aborted) (sent2a s i zero v))))))

; A leader proposes, once per ballot and instance.
(define-fun Phase2a ((s State) (t State) (b Ballot)) Bool (and
  (lt zero b)
  (forall ((i RM)) (or
    (forall ((c Ballot) (w Vote)) (= (sent2a t i c w) (sent2a s i c w)))
    (exists ((q Majority) (v Vote)) (and
      (forall ((w Vote)) (not (sent2a s i b w)))
      (mayPropose s i b q v)
      (forall ((c Ballot) (w Vote)) (= (sent2a t i c w)
        (or (sent2a s i c w) (and (= c b) (= w v)))))))))
  (= (msgs1a t) (msgs1a s)) (= (outcome t) (outcome s)) (sameRMs s t) (sameAcceptors s t)))

; Acceptor a accepts v in ballot b of instance i, unless it has promised a higher one.
(define-fun accepts ((s State) (t State) (i RM) (a Acceptor) (b Ballot) (v Vote)) Bool (and
  (sent2a s i b v)
  (not (mbalAbove s i a b))
  (forall ((c Ballot)) (= (balFrom t i a c) (le c b)))
  (forall ((c Ballot) (w Vote)) (and
    (= (accepted t i a c w) (and (= c b) (= w v)))
    (= (sent2b t i a c w) (or (sent2b s i a c w) (and (= c b) (= w v))))))))

(define-fun acceptsNothing ((s State) (t State) (i RM) (a Acceptor)) Bool (and
  (forall ((b Ballot)) (= (balFrom t i a b) (balFrom s i a b)))
  (forall ((b Ballot) (v Vote)) (and
    (= (accepted t i a b v) (accepted s i a b v))
    (= (sent2b t i a b v) (sent2b s i a b v))))))

(define-fun reportsNothing ((s State) (t State) (i RM) (a Acceptor)) Bool (and
  (forall ((m Ballot)) (= (sent1b t i a m) (sent1b s i a m)))
  (forall ((m Ballot) (b Ballot)) (= (reportFrom t i a m b) (reportFrom s i a m b)))
  (forall ((m Ballot) (b Ballot) (v Vote)) (= (reported t i a m b v) (reported s i a m b v)))))

(define-fun doesNothing ((s State) (t State) (i RM) (a Acceptor)) Bool (and
  (forall ((b Ballot)) (= (mbalAbove t i a b) (mbalAbove s i a b)))
  (acceptsNothing s t i a) (reportsNothing s t i a)))

; An acceptor promises, and reports what it has accepted last; a vote in ballot 0 it may accept
; first.
(define-fun Phase1b ((s State) (t State) (acc Acceptor) (b Ballot)) Bool (and
  (not (forgotten s acc))
  (forall ((i RM) (a Acceptor)) (or (doesNothing s t i a) (and
    (= a acc)
    (sent1a s i b)
    (not (mbalAbove s i a b))
    (or (acceptsNothing s t i a) (exists ((v Vote)) (accepts s t i a zero v)))
    (forall ((c Ballot)) (= (mbalAbove t i a c) (lt c b)))
    (forall ((m Ballot)) (= (sent1b t i a m) (or (sent1b s i a m) (= m b))))
    (forall ((m Ballot) (c Ballot)) (= (reportFrom t i a m c)
      (or (reportFrom s i a m c) (and (= m b) (balFrom t i a c)))))
    (forall ((m Ballot) (c Ballot) (v Vote)) (= (reported t i a m c v)
      (or (reported s i a m c v) (and (= m b) (accepted t i a c v))))))))
  (= (forgetful t) (forgetful s)) (sameRMs s t) (sameLeaders s t)))

; An acceptor accepts: what a leader proposes, or in ballot 0 the votes that have come.
(define-fun Phase2b ((s State) (t State) (acc Acceptor) (b Ballot)) Bool (and
  (not (forgotten s acc))
  (forall ((i RM) (a Acceptor)) (or (doesNothing s t i a) (and
    (= a acc)
    (exists ((v Vote)) (accepts s t i a b v))
    (forall ((c Ballot)) (= (mbalAbove t i a c) (lt c b)))
    (reportsNothing s t i a))))
  (= (forgetful t) (forgetful s)) (sameRMs s t) (sameLeaders s t)))

; An acceptor forgets, and participates in no ballot after that.
(define-fun Forget ((s State) (t State) (acc Acceptor)) Bool (and
  (forall ((a Acceptor)) (= (forgotten t a) (or (forgotten s a) (= a acc))))
  (forall ((i RM) (a Acceptor) (b Ballot)) (and
    (= (mbalAbove t i a b) (and (mbalAbove s i a b) (not (= a acc))))
    (= (balFrom t i a b) (and (balFrom s i a b) (not (= a acc))))))
  (forall ((i RM) (a Acceptor) (b Ballot) (v Vote))
    (= (accepted t i a b v) (and (accepted s i a b v) (not (= a acc)))))
  (= (msgs1b t) (msgs1b s)) (= (msgs2b t) (msgs2b s)) (sameRMs s t) (sameLeaders s t)))

; A process announces the outcome (Decide, ShortCircuit), or that the transaction is finished and
; may be forgotten.
(define-fun Decide ((s State) (t State)) Bool (and
  (=> (sentCommit t) (or (sentCommit s) (isCommit s)))
  (=> (sentAbort t) (or (sentAbort s) (isAbort s)))
  (=> (sentForget t) (or (sentForget s) (isOver s)))
  (= (msgs1a t) (msgs1a s)) (= (msgs2a t) (msgs2a s)) (sameRMs s t) (sameAcceptors s t)))

; A database applies the outcome, which its resource manager received (RMRcvCommitMsg,
; RMRcvAbortMsg), or which it learned from the acceptors (RMLearn). What it still holds when the
; transaction is forgotten was aborted. A database that holds nothing when it is told to abort need
; not change: it may still prepare later.
(define-fun RMOutcome ((s State) (t State) (rm RM)) Bool (and
  (forall ((i RM)) (=> (not (= i rm)) (= (rmState t i) (rmState s i))))
  (or
    (and (= (rmState t rm) Committed) (joined s rm) (or (sentCommit s) (isCommit s)))
    (and (= (rmState t rm) Aborted)
      (or (sentAbort s) (isAbort s)
        (and (sentForget s) (= (rmState s rm) Prepared) (hasDatabase rm)))))
  (= (members t) (members s)) (sameLeaders s t) (sameAcceptors s t)))

(define-fun RMStep ((s State) (t State)) Bool (or (Join s t) (exists ((rm RM))
  (or (RMVote s t rm prepared) (RMVote s t rm aborted) (RMOutcome s t rm)))))
(define-fun LeaderStep ((s State) (t State)) Bool
  (or (Decide s t) (exists ((b Ballot)) (or (Phase1a s t b) (Phase2a s t b)))))
(define-fun AcceptorStep ((s State) (t State)) Bool (exists ((a Acceptor))
  (or (Forget s t a) (exists ((b Ballot)) (or (Phase1b s t a b) (Phase2b s t a b))))))
(define-fun Next ((s State) (t State)) Bool (or (RMStep s t) (LeaderStep s t) (AcceptorStep s t)))

; ---- The inductive invariant ---------------------------------------------------------------------

(define-fun OneProposal ((s State)) Bool  ; in a ballot of an instance
  (forall ((i RM) (b Ballot)) (not (and (sent2a s i b prepared) (sent2a s i b aborted)))))
(define-fun PreparedIsOwnVote ((s State)) Bool
  (forall ((i RM) (b Ballot)) (=> (sent2a s i b prepared) (sent2a s i zero prepared))))
(define-fun VotesAreInDatabases ((s State)) Bool (forall ((i RM) (v Vote)) (and
  (=> (sent2a s i zero v) (and (joined s i) (not (= (rmState s i) Working))))
  (=> (= (rmState s i) Prepared) (joined s i)))))
(define-fun AcceptedIsProposed ((s State)) Bool
  (forall ((i RM) (a Acceptor) (b Ballot) (v Vote)) (=> (sent2b s i a b v) (sent2a s i b v))))
(define-fun MemoryIsLast ((s State)) Bool (forall ((i RM) (a Acceptor) (b Ballot) (v Vote)) (and
  (=> (accepted s i a b v) (sent2b s i a b v))
  (=> (sent2b s i a b v) (or (forgotten s a) (balFrom s i a b))))))
(define-fun PromisesAreKept ((s State)) Bool
  (forall ((i RM) (a Acceptor) (b Ballot) (c Ballot) (v Vote)) (=>
    (and (lt c b) (or (mbalAbove s i a b) (sent1b s i a b) (sent2b s i a b v)))
    (or (forgotten s a) (mbalAbove s i a c)))))
(define-fun ReportIsLast ((s State)) Bool
  (forall ((i RM) (a Acceptor) (m Ballot) (c Ballot) (v Vote)) (and
    (=> (reported s i a m c v) (sent2b s i a c v))
    (=> (and (sent1b s i a m) (lt c m) (sent2b s i a c v)) (reportFrom s i a m c)))))
; The key invariant of Paxos: no value other than the proposed one has been chosen in a lower
; ballot, or ever will be.
(define-fun ProposalIsSafe ((s State)) Bool
  (forall ((i RM) (b Ballot) (v Vote) (c Ballot) (w Vote) (q Majority))
    (=> (and (sent2a s i b v) (lt c b) (not (= v w)))
      (exists ((a Acceptor)) (and (in a q) (not (sent2b s i a c w))
        (or (forgotten s a) (mbalAbove s i a c)))))))
(define-fun RegistrarHasJoined ((s State)) Bool  ; or all have
  (ite dynamic (joined s registrar) (forall ((i RM)) (joined s i))))
(define-fun CommitIsChosen ((s State)) Bool
  (=> (or (sentCommit s) (exists ((i RM)) (= (rmState s i) Committed))) (isCommit s)))
(define-fun AbortIsChosen ((s State)) Bool
  (=> (or (sentAbort s) (exists ((i RM)) (= (rmState s i) Aborted))) (isAbort s)))
(define-fun ForgottenIsOver ((s State)) Bool (=> (sentForget s)
  (or (isAbort s) (and (isApplied s) (=> dynamic (not (= (rmState s registrar) Working)))))))

(define-fun Inv ((s State)) Bool (and
  (OneProposal s) (PreparedIsOwnVote s) (VotesAreInDatabases s) (AcceptedIsProposed s)
  (MemoryIsLast s) (PromisesAreKept s) (ReportIsLast s) (ProposalIsSafe s) (RegistrarHasJoined s)
  (CommitIsChosen s) (AbortIsChosen s) (ForgottenIsOver s)))

; The goal: TCommit.tla, for the participating resource managers.
(define-fun TCConsistent ((s State)) Bool (not
  (exists ((a RM) (c RM)) (and (= (rmState s a) Aborted) (= (rmState s c) Committed)))))
(define-fun TCNext ((s State) (t State)) Bool (exists ((rm RM)) (and
  (forall ((i RM)) (=> (not (= i rm)) (= (rmState t i) (rmState s i))))
  (or
    (= (rmState t rm) (rmState s rm))
    (and (= (rmState s rm) Working) (= (rmState t rm) Prepared))
    (and (= (rmState s rm) Prepared) (= (rmState t rm) Committed)
      (forall ((i RM)) (=> (joined s i)
        (or (= (rmState s i) Prepared) (= (rmState s i) Committed)))))
    (and (or (= (rmState s rm) Working) (= (rmState s rm) Prepared)) (= (rmState t rm) Aborted)
      (forall ((i RM)) (not (= (rmState s i) Committed))))))))

; ---- The proof: each (assert (not ...)) must be unsat --------------------------------------------

(declare-fun s () State)
(declare-fun t () State)

; What follows from the invariant: there is one outcome, commit only with the votes of all, and what
; a database still holds when the transaction is forgotten was aborted.
(define-fun OneOutcome ((s State)) Bool (not (and (isCommit s) (isAbort s))))
(define-fun CommitHasVotes ((s State)) Bool (=> (isCommit s)
  (forall ((i RM)) (=> (joined s i) (not (= (rmState s i) Working))))))
(define-fun HeldIsAborted ((s State)) Bool (=>
  (and (sentForget s) (exists ((i RM)) (and (hasDatabase i) (= (rmState s i) Prepared))))
  (isAbort s)))
(push 1) (echo "OneOutcome")
(assert (not (=> (and (OneProposal s) (PreparedIsOwnVote s) (AcceptedIsProposed s)
  (PromisesAreKept s) (ProposalIsSafe s)) (OneOutcome s)))) (check-sat) (pop 1)
(push 1) (echo "CommitHasVotes")
(assert (not (=> (and (PreparedIsOwnVote s) (VotesAreInDatabases s) (AcceptedIsProposed s))
  (CommitHasVotes s)))) (check-sat) (pop 1)

(push 1) (echo "HeldIsAborted")
(assert (not (=> (and (ForgottenIsOver s) (VotesAreInDatabases s)) (HeldIsAborted s))))
(check-sat) (pop 1)

; Proposals and votes stay, so what is chosen stays chosen. No resource manager joins what is
; committed.
(define-fun Grows ((s State) (t State)) Bool (and
  (forall ((i RM)) (=> (joined s i) (joined t i)))
  (forall ((i RM) (b Ballot) (v Vote)) (=> (sent2a s i b v) (sent2a t i b v)))
  (forall ((i RM) (a Acceptor) (b Ballot) (v Vote)) (=> (sent2b s i a b v) (sent2b t i a b v)))))
(define-fun CommitClosesSet ((s State) (t State)) Bool
  (=> (isCommit s) (forall ((i RM)) (= (joined t i) (joined s i)))))
(push 1) (echo "Grows")
(assert (not (=> (Next s t) (Grows s t)))) (check-sat) (pop 1)
(push 1) (echo "CommitClosesSet")
(assert (not (=> (and (CommitHasVotes s) (RegistrarHasJoined s) (Next s t)) (CommitClosesSet s t))))
(check-sat) (pop 1)

; Induction: the invariant holds initially, and every step preserves each conjunct, given the
; premises listed with it.
(push 1) (echo "Init")
(assert (not (=> (Init s) (Inv s)))) (check-sat) (pop 1)
(push 1) (echo "OneProposal'")
(assert (not (=> (and (OneProposal s) (VotesAreInDatabases s) (Next s t)) (OneProposal t))))
(check-sat) (pop 1)
(push 1) (echo "PreparedIsOwnVote'")
(assert (not (=> (and (PreparedIsOwnVote s) (AcceptedIsProposed s) (ReportIsLast s) (Next s t))
  (PreparedIsOwnVote t)))) (check-sat) (pop 1)
(push 1) (echo "VotesAreInDatabases'")
(assert (not (=> (and (VotesAreInDatabases s) (Next s t)) (VotesAreInDatabases t))))
(check-sat) (pop 1)
(push 1) (echo "AcceptedIsProposed'")
(assert (not (=> (and (AcceptedIsProposed s) (Next s t)) (AcceptedIsProposed t))))
(check-sat) (pop 1)
(push 1) (echo "MemoryIsLast'")
(assert (not (=> (and (MemoryIsLast s) (PromisesAreKept s) (Next s t)) (MemoryIsLast t))))
(check-sat) (pop 1)
(push 1) (echo "PromisesAreKept'")
(assert (not (=> (and (PromisesAreKept s) (Next s t)) (PromisesAreKept t)))) (check-sat) (pop 1)
(push 1) (echo "ReportIsLast'")
(assert (not (=> (and (ReportIsLast s) (MemoryIsLast s) (PromisesAreKept s) (Next s t))
  (ReportIsLast t)))) (check-sat) (pop 1)
(push 1) (echo "ProposalIsSafe'")
(assert (not (=> (and (ProposalIsSafe s) (OneProposal s) (AcceptedIsProposed s) (PromisesAreKept s)
  (ReportIsLast s) (Next s t)) (ProposalIsSafe t)))) (check-sat) (pop 1)
(push 1) (echo "RegistrarHasJoined'")
(assert (not (=> (and (RegistrarHasJoined s) (Grows s t)) (RegistrarHasJoined t))))
(check-sat) (pop 1)
(push 1) (echo "CommitIsChosen'")
(assert (not (=> (and (CommitIsChosen s) (Grows s t) (CommitClosesSet s t) (Next s t))
  (CommitIsChosen t)))) (check-sat) (pop 1)
(push 1) (echo "AbortIsChosen'")
(assert (not (=> (and (AbortIsChosen s) (HeldIsAborted s) (Grows s t) (Next s t))
  (AbortIsChosen t)))) (check-sat) (pop 1)
(push 1) (echo "ForgottenIsOver'")
(assert (not (=> (and (ForgottenIsOver s) (AbortIsChosen s) (CommitHasVotes s)
  (RegistrarHasJoined s) (Grows s t) (Next s t)) (ForgottenIsOver t)))) (check-sat) (pop 1)

; So no resource manager aborts where another commits, and each step is one of TCommit or leaves
; rmState as it is.
(push 1) (echo "TCConsistent")
(assert (not (=> (and (CommitIsChosen s) (AbortIsChosen s) (OneOutcome s)) (TCConsistent s))))
(check-sat) (pop 1)
(push 1) (echo "TCNext")
(assert (not (=> (and (CommitIsChosen s) (AbortIsChosen s) (HeldIsAborted s) (OneOutcome s)
  (CommitHasVotes s) (Next s t)) (TCNext s t)))) (check-sat) (pop 1)
