package specs

import (
	_ "embed"
	"errors"
)

// ErrInv is returned for a state that violates the inductive invariant.
var ErrInv = errors.New("specs: not a state of PaxosCommit.smt2")

//go:embed PaxosCommit.smt2
var proofText string

// A Proof checks states and steps against PaxosCommit.smt2, by evaluating the formulas that z3
// proves. It has two states, s before a step and t after it, whose tables the caller fills. It is
// not safe for concurrent use.
type Proof struct {
	formulas *formulas
	steps    map[string]func(args ...int) bool
	lemmas   []lemma // the conjuncts of Inv

	stages, members, mbalAbove, balFrom, accepted, forgotten, sent1a, sent1b, reportFrom, reported,
	sent2a, sent2b, sentCommit, sentAbort, sentForget *table
}

type lemma struct {
	name  string
	holds func(args ...int) bool
}

// NewProof reads the formulas.
func NewProof() *Proof {
	f := newFormulas(proofText)
	p := &Proof{formulas: f, steps: map[string]func(args ...int) bool{}}
	for _, name := range []string{
		"Init", "Join", "RMVote", "RMOutcome", "Phase1a", "Phase2a", "Phase1b", "Phase2b", "Forget",
		"Decide", "TCNext",
	} {
		p.steps[name] = f.compile(name)
	}
	for _, e := range f.defs["Inv"][2].list[1:] {
		p.lemmas = append(p.lemmas, lemma{e.list[0].atom, f.compile(e.list[0].atom)})
	}
	for name, t := range map[string]**table{
		"rmState.": &p.stages, "joined.": &p.members, "mbalAbove.": &p.mbalAbove,
		"balFrom.": &p.balFrom, "accepted.": &p.accepted, "forgotten.": &p.forgotten,
		"sent1a.": &p.sent1a, "sent1b.": &p.sent1b, "reportFrom.": &p.reportFrom,
		"reported.": &p.reported, "sent2a.": &p.sent2a, "sent2b.": &p.sent2b,
		"sentCommit.": &p.sentCommit, "sentAbort.": &p.sentAbort, "sentForget.": &p.sentForget,
	} {
		*t = f.declared[name]
	}
	return p
}

// broken returns the name of a lemma that does not hold in state s, or "".
func (p *Proof) broken() string {
	for _, l := range p.lemmas {
		if !l.holds() {
			return l.name
		}
	}
	return ""
}

// start sets the sizes, and makes s an initial state with the given participants. The registrar's
// instance, if any, is the last one.
func (p *Proof) start(rms, acceptors, ballots int, joined uint64, dynamic bool) {
	p.formulas.resize(rms, acceptors, ballots)
	*p.formulas.consts["dynamic"].at = 0
	if dynamic {
		*p.formulas.consts["dynamic"].at = 1
	}
	*p.formulas.consts["registrar"].at = rms - 1
	for state := range 2 {
		*p.members.at(state) = joined
		*p.stages.at(state, int(Working)) = ^uint64(0) >> p.formulas.spare
	}
}

// copyState makes t equal to s.
func (p *Proof) copyState() {
	for _, t := range p.formulas.declared {
		copy(t.words[1], t.words[0])
	}
}

// swap makes t the state s.
func (p *Proof) swap() {
	for _, t := range p.formulas.declared {
		t.words[0], t.words[1] = t.words[1], t.words[0]
	}
}
