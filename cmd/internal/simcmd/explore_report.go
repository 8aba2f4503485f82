package simcmd

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"time"

	"paxoscommit/checker/mc"
	"paxoscommit/cmd/internal/output"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/harness/explore"
	"paxoscommit/internal/cli"
)

// exploreResult is all that the command tells of an exploration that has ended.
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
	space     *explore.Space // of --write; nil if not all was visited
}

func (r *exploreResult) saveSchedule() error {
	if r.core == nil || r.core.Schedule == nil {
		return nil
	}
	var err error
	r.saved, err = save(r.flags.save, r.core.Schedule)
	return err
}

// saveSpace writes the states; an exploration that was cut short has none.
func (r *exploreResult) saveSpace(notes io.Writer) error {
	if r.space == nil {
		return nil
	}
	return output.WriteFileFunc(notes, r.flags.write, r.space.Write)
}

// limit says which limit stopped an exploration. If the exploration had not begun to visit states,
// it also says which process has too many.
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
		return "not everything was visited"
	case r.core != nil && r.core.Growing != "":
		return "the limit by " + flag + " came first; " + r.core.Growing
	}
	return "the limit by " + flag + " came first"
}

// isVacuous tells whether everything was visited, and yet non-blocking was not tested.
func (r *exploreResult) isVacuous() bool {
	return r.core != nil && r.core.Vacuous != nil && r.stats.Limit == mc.NoLimit
}

// notes returns the faults that were requested, and did not test what a reader would expect.
func (r *exploreResult) notes() (notes output.Report) {
	if r.explored == nil {
		return nil
	}
	if z := &r.flags.size; z.Timeouts > 0 && z.Takeovers == 0 {
		notes = append(notes, output.Text("warning", "no process has taken over or given up: "+
			"see --takeovers"))
	}
	if never := r.core.NotInjected; never != nil {
		notes = append(notes, output.Both("not_injected", never, "note", "requested but never injected: "+
			strings.Join(never, ", ")))
	}
	note := func(text string) { notes = append(notes, output.Text("note", text)) }
	switch c := r.explored; {
	case c.MayDie != 0:
		note(fmt.Sprintf("only %v can die; nothing is known about the death of other roles", c.MayDie))
	case r.core.Vacuous == nil && c.CheckDeaths() != nil:
		note("no coordinator can die in this world")
	}
	if c := r.explored; c.Budget[harness.Die] > 0 && !c.NonBlocking {
		note("non-blocking was not checked: add --non-blocking")
	}
	return notes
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

// describe gives the property of a violation, and how it is broken.
func (r *exploreResult) describe(f *mc.Finding) (property, detail string) {
	switch {
	case r.core != nil && r.core.Violation != nil:
		return r.core.Violation.Property.String(), r.core.Violation.Detail
	case f.Err != nil:
		return f.Property, f.Err.Error()
	}
	return f.Property, "some run must reach this goal, and none does"
}

// actions returns the way to a violation.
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

// write writes the object of --json, or the text.
func (r *exploreResult) write(w io.Writer) error {
	s, violated := &r.stats, r.violated()
	headline, fields := "Holds: in every state, on every step", output.Report{}
	switch {
	case violated != nil:
		property, detail := r.describe(violated)
		headline = "Violated: " + property
		fields = output.Report{output.Both("detail", detail, "how", ""), output.JSON("property", property)}
	case r.isVacuous():
		headline = "Unknown: no violation in any state, but " + harness.ErrVacuous.Error()
	case s.Verdict == mc.Unknown:
		headline = "Unknown: no violation in what was visited; " + r.limit()
	}
	seconds, speed := r.took.Seconds(), perSecond(s.Generated, r.took)
	memory := float64(s.VisitedBytes) / float64(max(s.Distinct, 1))
	fields = append(fields, output.Report{
		output.JSON("verdict", s.Verdict),
		r.flags.mutant.Field(violated != nil),
		output.Both("world", r.model, "world", ""),
		output.Both("reduction", r.reduction, "reduction", ""),
		output.Both("distinct", s.Distinct, "distinct", ""),
		output.JSON("orbit_expanded", max(s.Distinct, s.Orbit.Distinct)),
		output.Both("generated", s.Generated, "generated", ""),
		output.Both("depth", s.Depth, "depth", ""),
		output.JSON("complete", s.Complete),
		output.Both("seconds", seconds, "seconds", fmt.Sprintf("%.1f with %s", seconds,
			cli.Plural(r.flags.limits.workers, "worker"))),
		output.Both("states_per_second", speed, "generated/s", ""),
		output.Both("bytes_per_state", memory, "bytes/state", fmt.Sprintf("%.0f, and the frontier", memory)),
		output.JSON("collision", s.Collision),
		output.Both("", output.OmitZero(s.Collision), "collision", fmt.Sprintf("%.1g at most", s.Collision)),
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
