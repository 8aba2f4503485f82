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
	"paxoscommit/internal/printable"
	"paxoscommit/specs"
)

// traceReplay writes a TLA+ trace module for each transaction into dir. It prints to w whether each
// trace refines the specification, and reports whether any does not, even if a write fails.
func traceReplay(s *harness.Schedule, dir string, w io.Writer) (deviates bool, err error) {
	traces, _, err := tla.Traces(s)
	if err != nil {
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
	writeErr := os.MkdirAll(dir, 0o755)
	for name, text := range files {
		if writeErr == nil {
			writeErr = output.WriteFile(w, filepath.Join(dir, name), text)
		}
	}
	if writeErr == nil {
		fmt.Fprintf(w, "  %-14s %s, for TLC: go run ./specs/tlc %s\n", "traces", dir,
			printable.ShellQuote(dir))
	}
	proof := specs.NewProof()
	for i := range traces {
		t := &traces[i]
		result := "all steps of the proved specification"
		if err := proof.Check(t); errors.Is(err, specs.ErrSize) {
			return false, err
		} else if err != nil {
			deviates = true
			result = err.Error()
		}
		fmt.Fprintf(w, "  %-14s %d events, %s\n", t.Tx, len(t.Events), result)
	}
	return deviates, writeErr
}
