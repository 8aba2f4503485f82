package mutants

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"fmt"
	"path"
	"reflect"
	"strings"

	"paxoscommit/checker"
	"paxoscommit/core"
	"paxoscommit/core/threephase"
	"paxoscommit/core/twophase"
)

// ErrMutant is wrapped by every error of this package: a diff is malformed or no longer applies, or
// an ID is unknown.
var ErrMutant = errors.New("mutants")

//go:embed *.diff
var diffs embed.FS

// A Mutant is a deliberate bug in a protocol, or an equivalent change that serves as a control.
type Mutant struct {
	ID       string
	Title    string // the bug, in one line
	Control  bool   // an equivalent mutant, which no checker may report
	CaughtBy []checker.Property
	File     string   // the first mutated file, such as core/bank/bank.go
	Protocol string   // the protocol that exposes it
	With     []string // additional flags for the fuzz command
	Explore  []string // flags for the explore command: a small model that exposes it
	diff     []byte

	model      string // the model of internal/portfolio that rejects it
	whyNoModel string
}

// List returns all mutants, sorted by ID.
func List() ([]Mutant, error) {
	files, err := diffs.ReadDir(".")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrMutant, err)
	}
	var list []Mutant
	for _, f := range files {
		text, err := diffs.ReadFile(f.Name())
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrMutant, err)
		}
		m, err := parse(strings.TrimSuffix(f.Name(), ".diff"), text)
		if err != nil {
			return nil, err
		}
		list = append(list, m)
	}
	return list, nil
}

// Find returns the mutant with an ID such as A03.
func Find(id string) (Mutant, error) {
	list, err := List()
	if err != nil {
		return Mutant{}, err
	}
	var ids []string
	for _, m := range list {
		if m.ID == id {
			return m, nil
		}
		ids = append(ids, m.ID)
	}
	return Mutant{}, fmt.Errorf("%w: unknown mutant %q; valid IDs are %s", ErrMutant, id,
		strings.Join(ids, " "))
}

// IsIn reports whether a built-in protocol runs the mutated code: its own state machines, the
// simulated database, or code that all protocols share.
func (m *Mutant) IsIn(p core.Protocol) bool {
	machines := "core/" + path.Base(reflect.TypeOf(p).PkgPath())
	switch p.(type) {
	case twophase.Protocol, threephase.Protocol:
		machines = "core/internal/coordinator"
	}
	switch path.Dir(m.File) {
	case machines, "core", "core/bank", "core/driver", "internal/wire":
		return true
	default:
		return false
	}
}

// parse reads a diff with its header.
func parse(id string, text []byte) (Mutant, error) {
	m := Mutant{ID: id}
	var err error
	m.Title, m.diff, err = Split(id, text, m.field)
	if err != nil {
		return m, err
	}
	if m.Control == (len(m.CaughtBy) > 0) {
		return m, fmt.Errorf("%w: %s.diff: want either caught by or control", ErrMutant, id)
	}
	file, _, _ := bytes.Cut(bytes.TrimPrefix(m.diff, []byte("--- a/")), []byte("\n"))
	m.File = string(file)
	m.Protocol = cmp.Or(m.Protocol, "paxos-commit")
	return m, nil
}

// field parses one header field. Unknown keys belong to the description.
func (m *Mutant) field(key, value string) error {
	switch key {
	case "caught by":
		for name := range strings.SplitSeq(value, ", ") {
			p, err := checker.ParseProperty(name)
			if err != nil {
				return err
			}
			m.CaughtBy = append(m.CaughtBy, p)
		}
	case "control":
		m.Control = true
	case "protocol":
		m.Protocol = value
	case "with":
		m.With = strings.Fields(value)
	case "model":
		m.model = value
	case "no model":
		m.whyNoModel = value
	case "explore":
		m.Explore = strings.Fields(value)
	}
	return nil
}

// Split separates a diff from its header, whose lines begin with "# ". The first line holds the ID
// and the title. Split calls field for each later line of the form "KEY: VALUE".
func Split(
	id string, text []byte, field func(key, value string) error,
) (title string, diff []byte, err error) {
	bad := func(line int, why string) error {
		return fmt.Errorf("%w: %s.diff:%d: %s", ErrMutant, id, line, why)
	}
	line := 1
	for ; bytes.HasPrefix(text, []byte("# ")); line++ {
		head, rest, _ := bytes.Cut(text[2:], []byte("\n"))
		text = rest
		key, value, found := strings.Cut(string(head), ": ")
		switch {
		case line > 1 && found:
			if err := field(key, value); err != nil {
				return "", nil, bad(line, err.Error())
			}
		case line == 1 && key == id:
			title = value
		case line == 1:
			return "", nil, bad(line, "want # "+id+": and what is wrong")
		}
	}
	switch {
	case title == "":
		return "", nil, bad(1, "no header")
	case !bytes.HasPrefix(text, []byte("--- a/")):
		return "", nil, bad(line, "want a diff after the header")
	}
	return title, text, nil
}
