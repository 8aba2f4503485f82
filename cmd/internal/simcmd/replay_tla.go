package simcmd

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"paxoscommit/cmd/internal/output"
	"paxoscommit/cmd/internal/tla"
	"paxoscommit/harness"
	"paxoscommit/specs"
)

// traceReplay writes a TLA+ trace module for each transaction into dir. It prints to w whether each
// trace refines the specification, and reports whether all do.
func traceReplay(s *harness.Schedule, dir string, w io.Writer) (refined bool, err error) {
	traces, _, err := tla.Traces(s)
	if err != nil {
		return false, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return false, err
	}
	files := map[string][]byte{}
	for _, name := range specs.TraceModules() {
		if files[name], err = specs.Files.ReadFile(name); err != nil {
			return false, err
		}
	}
	for i := range traces {
		t := &traces[i]
		if t.Registrar { // the TLA+ modules have no registrar
			continue
		}
		name := "Trace_" + strings.ReplaceAll(t.Tx, ".", "_")
		files[name+".tla"], files[name+".cfg"] = []byte(t.Module(name)), []byte(specs.TraceConfig)
	}
	for name, text := range files {
		if err := output.WriteFile(w, filepath.Join(dir, name), text); err != nil {
			return false, err
		}
	}
	fmt.Fprintf(w, "  %-14s %s, for TLC: go run ./specs/tlc %s\n", "traces", dir, dir)
	proof := specs.NewProof()
	refined = true
	for i := range traces {
		t := &traces[i]
		result := "all steps of the proved specification"
		if err := proof.Check(t); errors.Is(err, specs.ErrSize) {
			return false, err
		} else if err != nil {
			refined = false
			result = err.Error()
		}
		fmt.Fprintf(w, "  %-14s %d events, %s\n", t.Tx, len(t.Events), result)
	}
	return refined, nil
}
