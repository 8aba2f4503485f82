package simcmd

import (
	"bytes"
	"fmt"
	"strings"

	"paxoscommit/internal/cli"
	"paxoscommit/internal/endcheck"
)

// writeBrief is writeChecked without the tables. It keeps every note and warning, because they
// limit the verdict.
func (r *fuzzResult) writeBrief(b *bytes.Buffer) {
	if r.report.Runs == 0 {
		return
	}
	r.writeProperties(b)
	if rows := r.report.EndChecks.Rows(); rows != nil {
		if row := rows[endcheck.Termination]; row.Reason != "" {
			fmt.Fprintf(b, "Liveness was skipped in %s, mostly because %s.\n",
				cli.Plural(r.report.Runs-row.Checked, "run"), row.Reason)
		}
	}
	var injected []string
	for _, t := range r.requested() {
		if r.report.Injected[t] > 0 {
			injected = append(injected, t.Kind().Fault+r.restriction(t))
		}
	}
	if injected == nil {
		injected = []string{"none"}
	}
	fmt.Fprintf(b, "Faults injected: %s\n", strings.Join(injected, " "))
	var full bytes.Buffer
	r.writeTables(&full)
	for line := range strings.Lines(full.String()) {
		if line != "\n" && !strings.HasPrefix(line, " ") { // tables are indented
			b.WriteString(line)
		}
	}
	b.WriteString("Run fuzz without --brief for the tables of checks, faults, sizes and coverage.\n")
}
