package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"paxoscommit/specs"
)

// TLC's exit codes for a trace that is not a behavior: a deadlock, or a violated action property.
const (
	codeDeadlock = 11
	codeLiveness = 13
)

var (
	// errNoTraces reports a directory without the output of paxoscommit replay --tla.
	errNoTraces = errors.New("no Trace_*.tla")
	// errUndecided reports a trace that TLC neither accepts nor rejects.
	errUndecided = errors.New("TLC does not decide")
)

var (
	nextLine  = regexp.MustCompile(`(?m)^/\\ next = (\d+)$`)
	eventLine = regexp.MustCompile(`(?m)^  \[type \|-> .*\]`)
)

// checkTraces has TLC validate every trace in these directories against TracePaxosCommit, and
// returns the number rejected. TLC runs in dir.
func (c *checker) checkTraces(dir string, dirs []string) (rejected int, err error) {
	for _, traceDir := range dirs {
		files, err := filepath.Glob(filepath.Join(traceDir, "Trace_*.tla"))
		if err != nil {
			return rejected, err
		}
		if len(files) == 0 {
			return rejected, fmt.Errorf("%s: %w", traceDir, errNoTraces)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return rejected, err
			}
			if err := os.WriteFile(filepath.Join(dir, filepath.Base(file)), text, 0o600); err != nil {
				return rejected, err
			}
			start := time.Now()
			module := strings.TrimSuffix(filepath.Base(file), ".tla")
			output, code, err := c.tlc(module, specs.TraceConfig)
			if err != nil {
				return rejected, err
			}
			events := eventLine.FindAllString(string(text), -1)
			at, err := rejectedAt(len(events), output, code)
			if err != nil {
				return rejected, fmt.Errorf("%s: %w", file, err)
			}
			says := fmt.Sprintf("accepted, %d events", len(events))
			if at > 0 {
				rejected++
				says = fmt.Sprintf("rejected at event %d of %d, %s", at, len(events),
					strings.TrimSpace(events[at-1]))
			}
			fmt.Fprintf(c.out, "%s  %.1fs  %s\n", file, time.Since(start).Seconds(), says)
		}
	}
	return rejected, nil
}

// rejectedAt returns the event, counted from 1, at which TLC rejects a trace, or 0 if TLC accepts
// the trace.
func rejectedAt(events int, output string, code int) (at int, err error) {
	if code == 0 && parseCounts(output).distinct == uint64(events+1) {
		return 0, nil
	}
	states := nextLine.FindAllStringSubmatch(output, -1)
	if len(states) > 0 {
		at, _ = strconv.Atoi(states[len(states)-1][1])
	}
	switch code {
	case codeDeadlock: // no step matches the next event
	case codeViolation, codeLiveness: // the step into that state violates a property
		at--
	default:
		at = 0
	}
	if at < 1 || at > events {
		return 0, fmt.Errorf("%w: %s", errUndecided, lastError(output, code))
	}
	return at, nil
}
