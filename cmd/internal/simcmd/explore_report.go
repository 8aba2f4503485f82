package simcmd

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"

	"paxoscommit/checker/mc"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"
	"paxoscommit/internal/cli"
)

// exploreResult is the result of an exploration.
type exploreResult struct {
	flags     *exploreFlags
	model     string
	explored  *explore.Config // nil if a specification was explored
	reduction string
	stats     mc.Stats
	findings  []mc.Finding
	core      *explore.Report // nil if a specification was explored
	took      time.Duration
	saved     savedRun
	space     *explore.Space // for --write; nil if the exploration is incomplete
}

func (r *exploreResult) saveSchedule() error {
	if r.core == nil || r.core.Schedule == nil {
		return nil
	}
	var err error
	r.saved, err = save(r.flags.save, r.core.Schedule)
	return err
}

// saveSpace writes the state space. An incomplete exploration has none.
func (r *exploreResult) saveSpace(notes io.Writer) error {
	if r.space == nil {
		return nil
	}
	return output.WriteFileFunc(notes, r.flags.write, r.space.Write)
}

// limit explains why the verdict is Unknown. It also names a field that seems to be unbounded.
func (r *exploreResult) limit() string {
	flag := map[mc.Limit]string{
		mc.LimitStates: "--max-states", mc.LimitBytes: "--max-memory", mc.LimitDepth: "--max-depth",
	}[r.stats.Limit]
	switch {
	case r.stats.Limit == mc.Stopped:
		return "interrupted"
	case r.isVacuous():
		return withRemedy(r.core.Vacuous, r.explored.Protocol, "leave out --deaths").Error()
	case flag == "":
		return "the search is incomplete"
	case r.core != nil && r.core.Growing != "":
		return "reached " + flag + "; " + r.core.Growing
	}
	return "reached " + flag
}

// isVacuous reports whether the search is complete, but has not tested non-blocking.
func (r *exploreResult) isVacuous() bool {
	return r.core != nil && r.core.Vacuous != nil && r.stats.Limit == mc.NoLimit
}

// notes warns of requested faults that tested less than a reader would expect.
func (r *exploreResult) notes() (notes output.Report) {
	if r.explored == nil {
		return nil
	}
	if never := r.core.NotInjected; never != nil {
		notes = append(notes, output.Both("not_injected", never, "note", "requested but never injected: "+
			strings.Join(never, ", ")))
	}
	note := func(text string) { notes = append(notes, output.Text("note", text)) }
	switch c := r.explored; {
	case c.MayDie != 0:
		note(fmt.Sprintf("only %v can crash permanently; other roles are not covered", c.MayDie))
	case r.core.Vacuous == nil && c.CheckDeaths() != nil:
		note("no coordinator can crash permanently in this model")
	}
	if c := r.explored; c.Budget[harness.Die] > 0 && !c.NonBlocking {
		note("non-blocking was not checked: add --non-blocking")
	}
	if lacksInvariant(r.explored.Protocol) {
		note("custom invariant: " + noInvariant)
	}
	return notes
}

// unchecked lists what a protocol that holds may still get wrong, with the flag that checks it.
func (r *exploreResult) unchecked() (rows output.Report) {
	c := r.explored
	if c == nil || r.stats.Verdict != mc.Holds {
		return nil
	}
	var texts []string
	add := func(text string) {
		texts, rows = append(texts, text), append(rows, output.Text("not checked", text))
	}
	for _, kind := range r.core.Unfired {
		flag := "--timeouts"
		if kind == core.TimerTakeOver {
			flag = "--takeovers"
		}
		add(fmt.Sprintf("the timer %v is armed, but cannot fire: add %s 1", kind, flag))
	}
	if c.Budget[harness.Crash] == 0 {
		add("recovery, and whether all messages wait for the log: add --crashes 1")
	}
	if strings.Contains(r.reduction, "two-copies") {
		add("more than two identical messages at once inside a node")
	}
	if texts != nil {
		rows[0] = output.Both("not_checked", texts, "not checked", texts[0])
	}
	return rows
}

// violated returns the first property that is violated, or nil.
func (r *exploreResult) violated() *mc.Finding {
	for i := range r.findings {
		if r.findings[i].Verdict == mc.Violated {
			return &r.findings[i]
		}
	}
	return nil
}

// describe returns the violated property and the details.
func (r *exploreResult) describe(f *mc.Finding) (property, detail string) {
	switch {
	case r.core != nil && r.core.Violation != nil:
		return r.core.Violation.Property.String(), r.core.Violation.Detail
	case f.Err != nil:
		return f.Property, f.Err.Error()
	}
	return f.Property, "no run reaches this goal"
}

// actions returns the counterexample trace.
func (r *exploreResult) actions() []string {
	if r.core != nil && r.core.Schedule != nil {
		var list []string
		for _, l := range r.core.Schedule.Actions {
			list = append(list, l.Action.String())
		}
		return list
	}
	if f := r.violated(); f != nil {
		return f.Actions
	}
	return nil
}

// write writes the report as JSON or as text.
func (r *exploreResult) write(w io.Writer) error {
	s, violated := &r.stats, r.violated()
	headline, fields := "Holds: in every state, on every step", output.Report{}
	switch {
	case violated != nil:
		property, detail := r.describe(violated)
		headline = "Violated: " + property
		fields = output.Report{
			output.Both("detail", detail, "detail", ""),
			output.JSON("property", property),
		}
	case r.isVacuous():
		headline = "Unknown: no violation in any state, but " + harness.ErrVacuous.Error()
	case s.Verdict == mc.Unknown:
		headline = "Unknown: no violation in the visited states; " + r.limit()
	case r.core != nil && r.core.NotInjected != nil:
		headline += ", but without " + strings.Join(r.core.NotInjected, " or ")
	}
	seconds, speed := r.took.Seconds(), perSecond(s.Generated, r.took)
	memory := float64(s.VisitedBytes) / float64(max(s.Distinct, 1))
	fields = append(fields, output.Report{
		output.JSON("verdict", s.Verdict),
		r.flags.mutant.Field(violated != nil),
		output.Both("world", r.model, "model", ""),
		output.Both("reduction", r.reduction, "reduction", ""),
		output.Both("distinct", s.Distinct, "distinct", ""),
		output.JSON("orbit_expanded", max(s.Distinct, s.Orbit.Distinct)),
		output.Both("generated", s.Generated, "generated", ""),
		output.Both("depth", s.Depth, "depth", ""),
		output.JSON("complete", s.Complete),
		output.Both("seconds", seconds, "seconds", fmt.Sprintf("%.1f with %s", seconds,
			cli.Plural(r.flags.limits.workers, "worker"))),
		output.Both("states_per_second", speed, "generated/s", ""),
		output.Both("bytes_per_state", memory, "bytes/state",
			fmt.Sprintf("%.0f, plus the frontier", memory)),
		output.JSON("collision", s.Collision),
		output.Both("", output.OmitZero(s.Collision), "collision",
			fmt.Sprintf("%.1g at most", s.Collision)),
		output.JSON("actions", r.actions()),
		output.JSON("file", output.OmitZero(r.saved.file)),
		output.JSON("earlier_file", output.OmitZero(r.saved.earlier)),
	}...)
	fields = append(fields, r.notes()...)
	if r.space != nil {
		fields = append(fields, output.Text("written", r.flags.write))
	}
	if s.Limit != mc.NoLimit {
		fields = append(fields, output.JSON("limit", s.Limit.String()))
	}
	for _, f := range r.findings {
		fields = append(fields, output.Text(f.Kind.String(), fmt.Sprintf("%s: %v", f.Property,
			f.Verdict)))
	}
	fields = append(fields, r.unchecked()...)
	return fields.Write(w, r.flags.json, headline, r.writeActions)
}

func (r *exploreResult) writeActions(b *bytes.Buffer) {
	switch actions := r.actions(); {
	case r.core != nil && r.core.Schedule != nil:
		b.WriteByte('\n')
		fuzz.Explain(b, r.core.Schedule, r.core.Violation)
	case len(actions) > 0:
		fmt.Fprintf(b, "\n%s\n", strings.Join(actions, "\n"))
	}
	r.flags.mutant.writeNext(b, &r.saved)
}
