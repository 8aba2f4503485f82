package main

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"

	"paxoscommit/specs"
)

// maxWork is the solver's rlimit for one query. No query needs even a tenth of it.
const maxWork = 200_000_000

// errorTable names the proofs, and lists the mutants of each.
//
//go:embed errors.txt
var errorTable string

// A query is an input for the solver, and its expected answer.
type query struct {
	title, text, want string
	seed              int
}

// A proof is a file such as PaxosCommit.smt2, and beside it MCPaxosCommit.smt2.
type proof struct {
	name, file      string
	steps, small    string // the contents of the two files, without their queries
	asked, examples []query
}

// readProof reads the proof that a heading of errors.txt names. "A extends B" has the definitions
// of B before those of A, but only the queries of A.
func readProof(heading string) (p *proof, err error) {
	name, baseName, hasBase := strings.Cut(heading, " extends ")
	base := &proof{}
	if hasBase {
		if base, err = readProof(baseName); err != nil {
			return nil, err
		}
	}
	file, err := specs.Files.ReadFile(name + ".smt2")
	if err != nil {
		return nil, err
	}
	small, err := specs.Files.ReadFile("MC" + name + ".smt2")
	if err != nil {
		return nil, err
	}
	p = &proof{name: name, file: base.steps + string(file)}
	p.steps, p.asked = split(p.file)
	p.small, p.examples = split(base.small + string(small))
	return p, nil
}

// split extracts the queries from an SMT-LIB file. Each keeps its push, which selects z3's
// incremental solver. That is faster on these queries.
func split(file string) (rest string, asked []query) {
	block := regexp.MustCompile(`(?s)\(push 1\) \(echo "([^"]*)"\)(.*?)\(pop 1\)\n`)
	for _, b := range block.FindAllStringSubmatch(file, -1) {
		asked = append(asked, query{title: b[1], text: "(push 1)" + b[2]})
	}
	return block.ReplaceAllString(file, ""), asked
}

// queries lists all queries to run.
func queries(seeds int) (list []query, err error) {
	var p *proof
	for line := range strings.Lines(errorTable) {
		line = strings.TrimSpace(line)
		fields := strings.Split(line, " | ")
		switch {
		case line == "" || line[0] == '#': // a blank line or a comment
		case len(fields) == 1:
			if p, err = readProof(line); err != nil {
				return nil, err
			}
			list = append(list, p.queries(seeds)...)
		default:
			q, err := p.mutate(fields)
			if err != nil {
				return nil, fmt.Errorf("errors.txt: %w: %s", err, line)
			}
			list = append(list, q)
		}
	}
	return list, nil
}

// queries returns the proof obligations, once for each seed, and the vacuity checks.
func (p *proof) queries(seeds int) (list []query) {
	for _, q := range p.asked {
		for seed := 1; seed <= seeds; seed++ {
			title := fmt.Sprintf("%s, seed %d, proved: %s", p.name, seed, q.title)
			list = append(list, query{title, p.steps + q.text, "unsat", seed})
		}
	}
	for _, q := range p.examples {
		title := fmt.Sprintf("%s, possible: %s", p.name, q.title)
		list = append(list, query{title, p.steps + p.small + q.text, "sat", 1})
	}
	return list
}

// mutate replaces a text in a definition, and returns the query for a counterexample to the lemma
// that the mutation must violate. The fields are those of a line of errors.txt.
func (p *proof) mutate(fields []string) (query, error) {
	if len(fields) != 5 {
		return query{}, fmt.Errorf("%d fields, not 5", len(fields))
	}
	title, lemma, right, wrong := fields[0], fields[1], fields[3], fields[4]
	head := "\n(define-fun " + fields[2] + " "
	before, after, ok := strings.Cut(p.file, head)
	definition, rest, _ := strings.Cut(after, "\n(define-fun ")
	if !ok || !strings.Contains(definition, right) {
		return query{}, fmt.Errorf("%s does not have the text", fields[2])
	}
	definition = strings.Replace(definition, right, wrong, 1)
	steps, asked := split(before + head + definition + "\n(define-fun " + rest)
	for _, q := range asked {
		if q.title == lemma {
			title := fmt.Sprintf("%s, error: %s: %s", p.name, title, lemma)
			return query{title, steps + p.small + q.text, "sat", 1}, nil
		}
	}
	return query{}, fmt.Errorf("no proof obligation is named %s", lemma)
}
