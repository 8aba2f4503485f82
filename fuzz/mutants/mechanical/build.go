package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"paxoscommit/fuzz/mutants/mechanical/probe"
)

// A subject is an example protocol that uses package protocol.
type subject struct {
	name, file string
	faults     string // a Go expression
}

var subjects = []subject{
	{"shop", "examples/shop/shop.go", "fuzz.AllFaults &^ fuzz.Deaths"},
	{"e3pc", "examples/protocols/e3pc/e3pc.go", "fuzz.AllFaults"},
	{"cornus", "examples/protocols/cornus/cornus.go", "fuzz.AllFaults"},
}

// generated is the directory of the mutated protocol, which exists only in an overlay.
const generated = "fuzz/mutants/mechanical/generated"

const mainSource = `package main

import (
	"paxoscommit/fuzz"
	subject "paxoscommit/` + generated + `"
	"paxoscommit/fuzz/mutants/mechanical/probe"
)

func main() {
	probe.Main(fuzz.Options{Protocol: subject.Protocol{}, Faults: %s, Seed: 1}, &subject.Mutant)
}
`

// build compiles all mutants of a subject into a program in dir, and returns their names.
func (s *subject) build(dir string) (program string, names []string, err error) {
	source, err := os.ReadFile(s.file)
	if err != nil {
		return "", nil, fmt.Errorf("%w: run this command in the repository root", err)
	}
	mutated, names, err := mutate(source)
	if err != nil {
		return "", nil, fmt.Errorf("%s: %w", s.file, err)
	}
	var errs []error
	write := func(name, text string) string {
		file := filepath.Join(dir, name)
		errs = append(errs, os.WriteFile(file, []byte(text), 0o600))
		return file
	}
	overlay, err := json.Marshal(map[string]map[string]string{"Replace": {
		generated + "/subject.go":  write("subject.go", mutated),
		generated + "/cmd/main.go": write("main.go", fmt.Sprintf(mainSource, s.faults)),
	}})
	program = filepath.Join(dir, s.name)
	cmd := exec.Command("go", "build", "-overlay", write("overlay.json", string(overlay)),
		"-o", program, "./"+generated+"/cmd")
	cmd.Stderr = os.Stderr
	return program, names, errors.Join(append(errs, err, cmd.Run())...)
}

// runMutant runs one mutant in a process of its own, because it may hang.
func runMutant(program string, number int) (r probe.Result, err error) {
	cmd := exec.Command(program, "-test.v", "-mutant", fmt.Sprint(number)) // -v keeps notes in the log
	// Check announces each violation on standard error, which matters only if the process fails.
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return r, fmt.Errorf("%w\n%s", err, &stderr)
	}
	err = json.Unmarshal(out, &r)
	return r, err
}
