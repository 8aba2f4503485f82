package specs

import (
	_ "embed"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

//go:embed LastResource.smt2
var lastResourceText string

// A State is a reachable state of a specification in SMT-LIB. Whereas [Proof] checks a given pair
// of states, a State computes its successors from the formulas, and caches them. States that stem
// from the same initial state are not safe for concurrent use.
type State struct {
	spec  *interpreter
	parts parts
	next  map[string]*State
}

// parts maps each Part of a state to its cells, such as "stage. r1", and those to their values. A
// cell is absent if it has the first value of its sort.
type parts map[string]map[string]string

// LastResource returns the initial state of LastResource.smt2, with the participants r1, r2 and so
// on beside the last resource.
func LastResource(participants int) *State {
	in := newInterpreter(lastResourceText)
	for i := range participants {
		in.sorts["RM"] = append(in.sorts["RM"], fmt.Sprint("r", i+1))
	}
	s := in.intern(parts{})
	if !s.Holds("Init") {
		panic("specs: Init does not give each cell the first value of its sort")
	}
	return s
}

// Actions returns the names of the disjuncts of Next.
func (s *State) Actions() []string { return s.spec.actions }

// Holds evaluates a predicate with its arguments other than the state, such as "voted r1".
func (s *State) Holds(predicate string) bool {
	e := evaluation{s.spec, map[string]parts{"s": s.parts}}
	return e.holds(application(predicate, "s"), nil)
}

// Step returns the state after an action with its arguments, such as "Resolve r1 Committed", or nil
// if the action is not enabled. It panics if Next has no such action.
func (s *State) Step(action string) *State {
	if t, ok := s.next[action]; ok {
		return t
	}
	step := application(action, "s", "t")
	if !slices.Contains(s.Actions(), step.list[0].atom) {
		panic("specs: Next has no action " + action)
	}
	t := parts{}
	for name, cells := range s.parts {
		t[name] = maps.Clone(cells)
	}
	e := evaluation{s.spec, map[string]parts{"s": s.parts, "t": t}}
	e.assign(step, nil, "true")
	s.next[action] = nil
	if e.holds(step, nil) { // so a mistake of assign can only reject a step
		s.next[action] = s.spec.intern(t)
	}
	return s.next[action]
}

// application turns "f x" into (f states... x).
func application(text string, states ...string) (x sexp) {
	for _, word := range slices.Insert(strings.Fields(text), 1, states...) {
		x.list = append(x.list, sexp{atom: word})
	}
	return x
}

// interpreter holds the declarations of a file, and the states that have been reached.
type interpreter struct {
	defs    map[string][]sexp   // the parameters, the sort and the body of a defined function
	results map[string]string   // the sort of a declared function
	sorts   map[string][]string // the elements of a sort
	actions []string
	states  map[string]*State
}

func newInterpreter(text string) *interpreter {
	in := &interpreter{
		defs: map[string][]sexp{}, results: map[string]string{}, states: map[string]*State{},
		sorts: map[string][]string{"Bool": {"false", "true"}},
	}
	for _, c := range parseSMT(text) {
		switch c.list[0].atom {
		case "declare-datatypes":
			sort := c.list[1].list[0].list[0].atom
			for _, v := range c.list[2].list[0].list {
				in.sorts[sort] = append(in.sorts[sort], v.list[0].atom)
			}
		case "declare-fun":
			in.results[c.list[1].atom] = c.list[3].atom
		case "define-fun":
			in.defs[c.list[1].atom] = c.list[2:]
		}
	}
	in.addActions(in.defs["Next"][2])
	return in
}

func (in *interpreter) addActions(x sexp) {
	if in.defs[x.atom] != nil && !slices.Contains(in.actions, x.atom) {
		in.actions = append(in.actions, x.atom)
	}
	for _, inner := range x.list {
		in.addActions(inner)
	}
}

func (in *interpreter) intern(p parts) *State {
	maps.DeleteFunc(p, func(_ string, cells map[string]string) bool { return len(cells) == 0 })
	key := fmt.Sprint(p) // sorted
	if in.states[key] == nil {
		in.states[key] = &State{spec: in, parts: p, next: map[string]*State{}}
	}
	return in.states[key]
}

// evaluation evaluates expressions on the states named s and t. Every value is a string.
type evaluation struct {
	*interpreter
	named map[string]parts
}

// bindings are the values of parameters and quantified variables.
type bindings map[string]string

func (e evaluation) holds(x sexp, b bindings) bool { return e.value(x, b) == "true" }

func (e evaluation) value(x sexp, b bindings) string {
	if x.list == nil {
		if v, ok := b[x.atom]; ok {
			return v
		}
		return x.atom
	}
	switch op := x.list[0].atom; {
	case e.defs[op] != nil:
		return e.value(e.expand(x, b))
	case e.results[op] == "Part":
		return fmt.Sprint(e.named[e.value(x.list[1], b)][op])
	case e.results[op] != "":
		state, part, cell := e.locate(x, b)
		if v, ok := e.named[state][part][cell]; ok {
			return v
		}
		return e.sorts[e.results[op]][0]
	case op == "ite" && e.holds(x.list[1], b):
		return e.value(x.list[2], b)
	case op == "ite":
		return e.value(x.list[3], b)
	default:
		return strconv.FormatBool(e.connective(op, x.list[1:], b))
	}
}

func (e evaluation) connective(op string, args []sexp, b bindings) bool {
	switch op {
	case "not":
		return !e.holds(args[0], b)
	case "=>":
		return !e.holds(args[0], b) || e.holds(args[1], b)
	case "=":
		return e.value(args[0], b) == e.value(args[1], b)
	case "distinct":
		return e.value(args[0], b) != e.value(args[1], b)
	case "and":
		return !slices.ContainsFunc(args, func(x sexp) bool { return !e.holds(x, b) })
	case "or":
		return slices.ContainsFunc(args, func(x sexp) bool { return e.holds(x, b) })
	case "forall":
		fails := func(b bindings) bool { return !e.holds(args[1], b) }
		return !slices.ContainsFunc(e.instances(args[0].list, b), fails)
	case "exists":
		holds := func(b bindings) bool { return e.holds(args[1], b) }
		return slices.ContainsFunc(e.instances(args[0].list, b), holds)
	}
	panic("specs: the formulas use an unknown " + op)
}

// assign changes t so that x has value v, as TLC does for a primed variable. It follows
// conjunctions down to the cells of t, and to equations with such a cell on the left.
func (e evaluation) assign(x sexp, b bindings, v string) {
	if x.list == nil {
		return
	}
	switch op, args := x.list[0].atom, x.list[1:]; {
	case e.defs[op] != nil:
		body, inner := e.expand(x, b)
		e.assign(body, inner, v)
	case e.results[op] != "":
		e.setCell(x, b, v)
	case op == "not":
		e.assign(args[0], b, strconv.FormatBool(v == "false"))
	case op == "and" && v == "true", op == "or" && v == "false":
		for _, arg := range args {
			e.assign(arg, b, v)
		}
	case op == "forall" && v == "true":
		for _, inner := range e.instances(args[0].list, b) {
			e.assign(args[1], inner, v)
		}
	case op == "=" && v == "true":
		e.equate(args[0], args[1], b)
	}
}

func (e evaluation) equate(left, right sexp, b bindings) {
	if left.list == nil || e.results[left.list[0].atom] != "Part" {
		e.assign(left, b, e.value(right, b))
	} else if e.value(left.list[1], b) == "t" {
		from := e.named[e.value(right.list[1], b)][right.list[0].atom]
		e.named["t"][left.list[0].atom] = maps.Clone(from)
	}
}

func (e evaluation) setCell(x sexp, b bindings, v string) {
	state, part, cell := e.locate(x, b)
	switch t := e.named["t"]; {
	case state != "t": // a guard
	case v == e.sorts[e.results[x.list[0].atom]][0]:
		delete(t[part], cell)
	case t[part] == nil:
		t[part] = map[string]string{cell: v}
	default:
		t[part][cell] = v
	}
}

// locate finds the cell of (f (part state) args...), or of (f state), whose part is "".
func (e evaluation) locate(x sexp, b bindings) (state, part, cell string) {
	of := x.list[1]
	if of.list != nil {
		part, of = of.list[0].atom, of.list[1]
	}
	cell = x.list[0].atom
	for _, arg := range x.list[2:] {
		cell += " " + e.value(arg, b)
	}
	return e.value(of, b), part, cell
}

// expand returns the body of the defined function that x applies, with its parameters bound.
func (e evaluation) expand(x sexp, b bindings) (sexp, bindings) {
	def, inner := e.defs[x.list[0].atom], bindings{}
	for i, parameter := range def[0].list {
		inner[parameter.list[0].atom] = e.value(x.list[i+1], b)
	}
	return def[2], inner
}

// instances extends b with each combination of values of the quantified variables.
func (e evaluation) instances(variables []sexp, b bindings) (all []bindings) {
	if len(variables) == 0 {
		return []bindings{b}
	}
	for _, v := range e.sorts[variables[0].list[1].atom] {
		inner := maps.Clone(b)
		inner[variables[0].list[0].atom] = v
		all = append(all, e.instances(variables[1:], inner)...)
	}
	return all
}
