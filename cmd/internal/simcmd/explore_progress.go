package simcmd

import (
	"fmt"
	"time"

	"paxoscommit/checker/mc"
	"paxoscommit/internal/cli"
)

// searchLine is the progress line of a state space search.
type searchLine struct {
	// The model of a series. Its bounds come last, because a terminal cuts a long line.
	number, bounds string

	start time.Time // of the current search
}

// beginModel is explore.Series.Begin.
func (l *searchLine) beginModel(number, total int, bounds string) {
	l.number = fmt.Sprintf("model %d of %d  ", number, total)
	l.bounds = "  " + bounds
}

// text returns the line. Each search counts its states from zero, so the rate leaves out the time
// of earlier models and of the preparation.
func (l *searchLine) text(p mc.Progress, now time.Time) string {
	counts := "enumerating the local states of each node"
	if p.Distinct > 0 {
		rate := ""
		if p.Depth <= 1 {
			l.start = now
		} else {
			rate = fmt.Sprintf(" (%s/s)", cli.Comma(perSecond(p.Generated, now.Sub(l.start))))
		}
		counts = fmt.Sprintf("%s states  %s generated%s  depth %d  queue %s", cli.Comma(p.Distinct),
			cli.Comma(p.Generated), rate, p.Depth, cli.Comma(p.Queue))
	}
	return fmt.Sprintf("%s%s  %s MB%s", l.number, counts, cli.Comma(p.Bytes>>20), l.bounds)
}
