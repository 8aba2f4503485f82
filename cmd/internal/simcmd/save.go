package simcmd

import (
	"fmt"
	"io"
	"os"
	"strings"

	"paxoscommit/cmd/internal/output"
	"paxoscommit/cmd/internal/show"
	"paxoscommit/core"
	"paxoscommit/fuzz"
	"paxoscommit/harness"
	"paxoscommit/internal/textfile"
)

// checkSavable is output.CheckWritable for a schedule, which is saved with an SVG beside it.
func checkSavable(file string, reads ...string) error {
	if file == "" {
		return nil
	}
	if strings.HasSuffix(file, ".svg") {
		return fmt.Errorf("%s: .svg is reserved for the picture: choose another name for the schedule",
			file)
	}
	return output.CheckWritable(file, reads...)
}

// svgName returns the name of the picture beside a schedule.
func svgName(file string) string { return strings.TrimSuffix(file, ".schedule") + ".svg" }

// savedRun holds the paths of a saved run.
type savedRun struct {
	file    string // empty if it could not be saved
	picture string // beside it; empty if the file is a device, such as /dev/null
	earlier string // the new name of a previous schedule at that path
}

// save writes a schedule, and a picture of its run beside it: run.svg beside run.schedule. Existing
// files with other contents are renamed. A schedule that would not replay is an error, but is
// saved all the same.
func save(file string, s *harness.Schedule, mutant show.Mutant) (r savedRun, err error) {
	if r.earlier, err = textfile.Write(file, []byte(mutant.Tag(s.String()))); err != nil {
		return r, err
	}
	r.file = file
	if err := s.CheckRoundTrip(); err != nil {
		return r, fmt.Errorf("%s: %w", file, err)
	}
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return r, err
	}
	r.picture = svgName(file)
	p := show.New(s, core.TxID{})
	p.SetMutant(mutant, mutant)
	svg := p.Draw(p.Fit(show.Readable)).SVG(p.Title(), 0, p.Last)
	_, err = textfile.Write(r.picture, []byte(svg))
	return r, err
}

// saveCounterexample is like save, for a command that has the flag --save. Like the printed test,
// the file continues an inferred violation to its wrong outcome.
func (m *MutantFlags) saveCounterexample(
	file string, o *fuzz.Options, s *harness.Schedule,
) (savedRun, error) {
	r, err := save(file, o.ContinueToHarm(s), m.active())
	if err != nil && r.file == "" {
		err = fmt.Errorf("the counterexample was not saved: %w; choose a file with --save", err)
	}
	return r, err
}

// saveNoting is like save, and prints the new name of a previous schedule.
func saveNoting(notes io.Writer, file string, s *harness.Schedule) error {
	saved, err := save(file, s, "")
	output.NoteRenamed(notes, file, saved.earlier)
	return err
}
